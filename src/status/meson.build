# The status library computes what a sidecar or a task reports about itself. It does no I/O.
status_sources = files(
  'declared_routes.cc',
  'maintenance_report.cc',
  'path_ambiguity.cc',
  'route_admission.cc',
  'route_findings.cc',
  'route_lookup.cc',
  'route_options.cc',
  'route_status.cc',
  'server_list.cc',
  'server_status.cc',
  'share_report.cc',
  'share_status.cc',
  'sidecar_answers.cc',
  'sidecar_findings.cc',
  'sidecar_log.cc',
  'sidecar_metrics.cc',
  'sidecar_summary.cc',
  'task_condition.cc',
  'task_findings.cc',
  'task_line.cc',
  'task_metrics.cc',
  'task_report.cc',
  'traffic_report.cc',
  'warm_up_text.cc',
)
status_deps = [base_dep, admin_dep, announce_dep, config_dep, haproxy_dep, route_dep, share_dep, sidecar_dep, task_dep]
status_lib = static_library('status', status_sources, implicit_include_directories: false, cpp_args: status_root,
  dependencies: status_deps)
status_dep = declare_dependency(link_with: status_lib, compile_args: status_root, dependencies: status_deps)
