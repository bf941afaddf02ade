# app: what can be tried without a whole program. The rest is wiring, and tried in test/interop.
unit_app_sources = files('client_test.cc', 'command_table_test.cc', 'control_test.cc', 'drivers_test.cc',
  'etcd_files_test.cc', 'haproxy_look_test.cc', 'haproxy_request_test.cc')
test('unit-app', executable('unit-app', unit_app_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args + ['-I' + meson.current_source_dir() / '../reactor', '-I' + meson.current_source_dir() / '../cli'],
  dependencies: app_dep), timeout: 120, suite: 'unit')
