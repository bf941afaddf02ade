# Builds the code that tasks, sidecars and proxies share, such as process limits, reading the settings file and
# notifying the service manager.
app_common_sources = files('advice.cc', 'haproxy_request.cc', 'host_proxy.cc', 'host_settings.cc',
  'process_limits.cc', 'reload_signal.cc', 'service_manager.cc',
  'settings_input.cc', 'system_roots.cc', 'token_permits.cc', 'trust_settings.cc')
app_common_deps = [base_dep, config_dep, reactor_dep, admin_dep, trust_dep]
app_common_lib = static_library('app-common', app_common_sources, implicit_include_directories: false,
  cpp_args: app_common_root + version_args, dependencies: app_common_deps)
app_common_dep = declare_dependency(link_with: app_common_lib, compile_args: app_common_root, dependencies:
  app_common_deps)
