# Builds the library that implements `shoal task`.
app_task_sources = files(
  'announcements.cc',
  'before_gate.cc',
  'etcd_keys.cc',
  'etcd_registrar.cc',
  'failure_trace.cc',
  'held_lifelines.cc',
  'move_guard.cc',
  'port_witness.cc',
  'probation_watch.cc',
  'renew_handler.cc',
  'route_change.cc',
  'service_binds.cc',
  'sidecar_poll.cc',
  'task_app.cc',
  'task_departure.cc',
  'task_drain.cc',
  'task_reload.cc',
  'task_renewal.cc',
  'task_services.cc',
  'task_statements.cc',
  'task_view.cc',
  'time_limits.cc',
  'trial_check.cc',
  'worker_releases.cc',
  'worker_settings.cc',
  'worker_setup.cc',
)
app_task_deps = [app_common_dep, app_gossip_dep, app_control_dep, app_etcd_dep, app_worker_dep, task_dep, announce_dep,
  etcd_dep, admin_dep, status_dep, cli_dep]
app_task_lib = static_library('app-task', app_task_sources, implicit_include_directories: false,
  cpp_args: app_task_root + version_args, dependencies: app_task_deps)
app_task_dep = declare_dependency(link_with: app_task_lib, compile_args: app_task_root, dependencies: app_task_deps)
