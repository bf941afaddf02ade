# Builds the unit tests of src/proxy/ as one doctest binary. Each *_test.cc tests the source file of the same name.
unit_proxy_sources = files(
  'auth_probe_test.cc',
  'auth_rules_test.cc',
  'backend_tables_test.cc',
  'error_pages_test.cc',
  'haproxy_variables_test.cc',
  'listeners_test.cc',
  'memory_test.cc',
  'own_lines_test.cc',
  'password_queue_test.cc',
  'proxy_config_test.cc',
)
test('unit-proxy', executable('unit-proxy', unit_proxy_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args, dependencies: [proxy_dep, haproxy_dep]), timeout: 120, suite: 'unit')
