# toml++ is seen by this folder alone, and by one file in it (toml_loader.cc).
config_sources = files('attach.cc', 'audience.cc', 'auth.cc', 'backend_roles.cc', 'changes.cc', 'checks.cc', 'cloudwatch.cc', 'environment.cc', 'limits.cc', 'load.cc', 'member_rules.cc', 'placeholders.cc', 'https.cc', 'proxy.cc', 'report.cc', 'runtime_socket.cc',
  'closed_addresses.cc', 'ipv6_only.cc', 'joined_values.cc', 'local.cc', 'misspelt_variables.cc',
  'portless.cc', 'private_ranges.cc', 'server_options.cc', 'services.cc', 'settings.cc',
  'settings_table.cc', 'shares.cc', 'text.cc', 'toml_loader.cc', 'trust.cc', 'unit_names.cc', 'values.cc', 'words.cc',
  'route_advice.cc', 'route_options.cc', 'service_keys.cc', 'settings_edit.cc', 'settings_file.cc', 'environment_file.cc', 'variables.cc', 'worker_socket.cc')
config_lib = static_library('config', config_sources, implicit_include_directories: false, cpp_args: config_root, dependencies: [base_dep, haproxy_dep, route_dep, share_dep, toml])
config_dep = declare_dependency(link_with: config_lib, compile_args: config_root, dependencies: [base_dep, route_dep, share_dep])
