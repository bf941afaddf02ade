# HAProxy's runtime sockets, configuration file and reloads.
app_haproxy_sources = files('config_writer.cc', 'connect_result.cc', 'file_blockers.cc', 'file_check.cc',
  'file_preflight.cc', 'haproxy_reload.cc', 'pool_file.cc', 'reload_hints.cc',
  'runtime_streams.cc', 'short_command.cc')
app_haproxy_deps = [app_common_dep, app_inspect_dep, haproxy_dep, sidecar_dep, task_dep, admin_dep]
app_haproxy_lib = static_library('app-haproxy', app_haproxy_sources, implicit_include_directories: false,
  cpp_args: app_haproxy_root + version_args, dependencies: app_haproxy_deps)
app_haproxy_dep = declare_dependency(link_with: app_haproxy_lib, compile_args: app_haproxy_root, dependencies:
  app_haproxy_deps)
