# Builds the code that finds, reads and checks the configuration of a running HAProxy.
app_inspect_sources = files('config_check.cc', 'config_locator.cc', 'report_query.cc')
app_inspect_deps = [app_common_dep, doctor_dep, haproxy_dep, admin_dep]
app_inspect_lib = static_library('app-inspect', app_inspect_sources, implicit_include_directories: false,
  cpp_args: app_inspect_root, dependencies: app_inspect_deps)
app_inspect_dep = declare_dependency(link_with: app_inspect_lib, compile_args: app_inspect_root, dependencies:
  app_inspect_deps)
