task_sources = files(
  'attachment.cc',
  'check_failure.cc',
  'drain.cc',
  'health.cc',
  'in_flight.cc',
  'line_log.cc',
  'load_feedback.cc',
  'output_tail.cc',
  'port_choice.cc',
  'readiness.cc',
  'renewal.cc',
  'stop_detector.cc',
  'supervisor.cc',
  'supervisor_log.cc',
  'supervisor_stop.cc',
  'supervisor_table.cc',
  'worker_env.cc',
)
task_lib = static_library('task', task_sources, implicit_include_directories: false, cpp_args: task_root, dependencies: [base_dep])
task_dep = declare_dependency(link_with: task_lib, compile_args: task_root, dependencies: [base_dep])
