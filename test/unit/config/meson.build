# config: one doctest binary; each *_test.cc mirrors a file of src/config/.
unit_config_sources = files('attach_test.cc', 'audience_test.cc', 'changes_test.cc', 'checks_test.cc', 'duration_test.cc', 'environment_test.cc', 'etcd_test.cc', 'example_test.cc', 'limits_test.cc', 'load_test.cc', 'member_rules_test.cc',
  'placeholders_test.cc', 'proxy_test.cc', 'report_test.cc', 'route_options_test.cc', 'runtime_socket_test.cc', 'server_options_test.cc', 'services_test.cc', 'settings_test.cc', 'shares_test.cc', 'text_test.cc',
  'ipv6_only_test.cc', 'local_test.cc', 'messages_test.cc', 'task_backends_test.cc', 'toml_loader_test.cc', 'values_test.cc', 'words_test.cc', 'settings_file_test.cc',
  'closed_addresses_test.cc', 'environment_file_test.cc')
if unit_config_sources.length() > 0
  test('unit-config', executable('unit-config', unit_config_sources, link_with: doctest_main, implicit_include_directories: false,
    cpp_args: doctest_args,
    dependencies: [config_dep, cli_dep]), timeout: 120, suite: 'unit')
endif
