task_sources = files(
  'attachment.cc',
  'check_failure.cc',
  'drain.cc',
  'health.cc',
  'in_flight.cc',
  'last_resort.cc',
  'line_log.cc',
  'load_feedback.cc',
  'long_requests.cc',
  'port_choice.cc',
  'readiness.cc',
  'renewal.cc',
  'renewer.cc',
  'stop_detector.cc',
  'supervisor.cc',
  'supervisor_log.cc',
  'supervisor_renewal.cc',
  'supervisor_stop.cc',
  'supervisor_table.cc',
  'worker_env.cc',
)
task_lib = static_library('task', task_sources, implicit_include_directories: false, cpp_args: task_root, dependencies: [base_dep])
task_dep = declare_dependency(link_with: task_lib, compile_args: task_root, dependencies: [base_dep])
