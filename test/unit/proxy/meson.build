# Builds the unit tests of src/proxy/ as one doctest binary. Each *_test.cc tests the source file of the same name.
unit_proxy_sources = files('lego_output_test.cc', 'lego_test.cc', 'order_planner_test.cc', 'wildcard_advice_test.cc',
  'acme_test.cc', 'certificate_intake_test.cc',
  'backend_tables_test.cc',
  'certificate_list_test.cc', 'certificate_test.cc', 'order_book_test.cc', 'proxy_config_test.cc')
unit_proxy_sources += files('certificate_directory_test.cc', 'haproxy_variables_test.cc')
unit_proxy_sources += files('account_exchange_test.cc')
unit_proxy_sources += files('local_leaves_test.cc', 'local_scope_test.cc')
unit_proxy_sources += has_tls ? files('local_signer_test.cc') : []
unit_proxy_sources += files('auth_probe_test.cc', 'handshake_book_test.cc', 'password_queue_test.cc')
test('unit-proxy', executable('unit-proxy', unit_proxy_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args, dependencies: [proxy_dep, haproxy_dep, tls_dep]), timeout: 120, suite: 'unit')
