# Builds the library that implements `shoal sidecar`.
app_sidecar_sources = files('cloudwatch_publisher.cc', 'config_monitor.cc',
  'etcd_routes.cc', 'etcd_rules.cc', 'etcd_source.cc', 'failure_notifier.cc', 'hang_probes.cc', 'known_keys_file.cc',
  'haproxy_fate.cc', 'own_tags.cc', 'reload_reporter.cc', 'saved_shares.cc', 'sidecar_app.cc',
  'sidecar_options.cc', 'sidecar_view.cc',
  'sidecar_shares.cc', 'silence_monitor.cc', 'start_gate_driver.cc', 'task_tags.cc', 'token_follower.cc')
app_sidecar_deps = [app_common_dep, app_gossip_dep, app_control_dep, app_etcd_dep, app_haproxy_dep,
  app_inspect_dep, app_proxy_dep, sidecar_dep, etcd_dep, admin_dep, status_dep]
app_sidecar_lib = static_library('app-sidecar', app_sidecar_sources, implicit_include_directories: false,
  cpp_args: app_sidecar_root + version_args, dependencies: app_sidecar_deps)
app_sidecar_dep = declare_dependency(link_with: app_sidecar_lib, compile_args: app_sidecar_root, dependencies:
  app_sidecar_deps)
