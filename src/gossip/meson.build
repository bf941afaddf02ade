# Builds the gossip library, which chooses the serf node's options, address and tags, sends its queries, and reports its
# problems.
gossip_sources = files(
  'admission.cc',
  'contact.cc',
  'gossip_troubles.cc',
  'join_gate.cc',
  'member_status.cc',
  'news.cc',
  'node_options.cc',
  'own_address.cc',
  'questions.cc',
  'refusal_counts.cc',
  'tags.cc',
  'trouble_log.cc',
)
gossip_deps = [base_dep, config_dep, wire_dep, swim_dep, serf_dep, announce_dep, admin_dep]
gossip_lib = static_library('gossip', gossip_sources, implicit_include_directories: false, cpp_args: gossip_root,
  dependencies: gossip_deps)
gossip_dep = declare_dependency(link_with: gossip_lib, compile_args: gossip_root, dependencies: gossip_deps)
