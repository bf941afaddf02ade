# Builds the change library, which decides what a task does with a renewal or a reload. It does no I/O.
change_sources = files(
  'port_witness.cc',
  'probation_watch.cc',
  'renew_handler.cc',
  'task_reload.cc',
  'time_limits.cc',
)
change_deps = [base_dep, admin_dep, cli_dep, config_dep, route_dep, share_dep, status_dep, task_dep]
change_lib = static_library('change', change_sources, implicit_include_directories: false, cpp_args: change_root,
  dependencies: change_deps)
change_dep = declare_dependency(link_with: change_lib, compile_args: change_root, dependencies: change_deps)
