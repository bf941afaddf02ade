# Builds the parent process that supervises HAProxy and the sidecar in `shoal sidecar -- haproxy ...`.
app_keeper_sources = files('idle_watch.cc', 'proxy_lock.cc', 'proxy_process.cc', 'supervised_app.cc')
app_keeper_deps = [app_common_dep, app_haproxy_dep, keeper_dep, task_dep]
app_keeper_lib = static_library('app-keeper', app_keeper_sources, implicit_include_directories: false,
  cpp_args: app_keeper_root + version_args, dependencies: app_keeper_deps)
app_keeper_dep = declare_dependency(link_with: app_keeper_lib, compile_args: app_keeper_root, dependencies:
  app_keeper_deps)
