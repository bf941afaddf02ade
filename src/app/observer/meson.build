# Builds the observer, a helper process through which a CLI command queries the cluster when no local shoal is running.
app_observer_sources = files('call_client.cc', 'observer.cc', 'observer_app.cc')
app_observer_deps = [app_common_dep, app_gossip_dep, app_control_dep, app_etcd_dep, admin_dep]
app_observer_lib = static_library('app-observer', app_observer_sources, implicit_include_directories: false,
  cpp_args: app_observer_root, dependencies: app_observer_deps)
app_observer_dep = declare_dependency(link_with: app_observer_lib, compile_args: app_observer_root,
  dependencies: app_observer_deps)
