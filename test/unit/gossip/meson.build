# Builds one doctest binary for src/gossip/. Each NAME_test.cc tests the source file of the same name.
unit_gossip_sources = files(
  'contact_test.cc',
  'admission_test.cc',
  'gossip_troubles_test.cc',
  'join_gate_test.cc',
  'member_status_test.cc',
  'news_test.cc',
  'node_options_test.cc',
  'own_address_test.cc',
  'questions_test.cc',
  'received_queries_test.cc',
  'refusal_counts_test.cc',
  'refused_networks_test.cc',
  'seed_hint_test.cc',
  'seed_trouble_test.cc',
  'stranger_pacer_test.cc',
  'tags_test.cc',
  'trouble_log_test.cc',
)
test('unit-gossip', executable('unit-gossip', unit_gossip_sources, link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: gossip_dep), timeout: 120, suite: 'unit')
