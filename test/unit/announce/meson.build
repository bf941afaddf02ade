# announce: one doctest binary; each *_test.cc mirrors a file of src/announce/.
unit_announce_sources = files('announcer_set_test.cc', 'announcer_test.cc', 'codec_test.cc', 'direct_query_test.cc',
  'haproxy_list_test.cc',
  'lifelines_test.cc', 'report_codec_test.cc', 'route_codec_test.cc', 'rule_codec_test.cc', 'sidecar_history_test.cc',
  'silent_sidecars_test.cc')
if unit_announce_sources.length() > 0
  test('unit-announce', executable('unit-announce', unit_announce_sources, link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args,
    dependencies: announce_dep), timeout: 120, suite: 'unit')
endif
