# Builds the unit tests of src/route/ as one doctest binary. Each *_test.cc tests the source file of the same name.
unit_route_sources = files('../../support/allocation_counter.cc', 'peer_sync_test.cc', 'route_map_test.cc', 'route_table_test.cc',
  'answers_test.cc', 'header_edits_test.cc', 'in_force_test.cc', 'mixed_backends_test.cc', 'option_values_test.cc', 'options_test.cc', 'protection_test.cc',
  'route_test.cc', 'router_revocations_test.cc', 'router_test.cc',
  'router_laws_test.cc', 'router_trials_test.cc', 'service_options_test.cc', 'router_versions_test.cc', 'sample_request_test.cc', 'url_test.cc')
test('unit-route', executable('unit-route', unit_route_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args + announce_root, dependencies: route_dep), timeout: 120, suite: 'unit')
