# Builds the library that manages the worker's processes, sockets, output and probes.
app_worker_sources = files('attached_server.cc', 'before_command.cc', 'check_command.cc',
  'port_finder.cc', 'ready_probe.cc', 'service_ports.cc', 'service_socket.cc', 'stop_watch.cc', 'worker_inspection.cc',
  'worker_notify.cc', 'worker_output.cc', 'worker_probe.cc', 'worker_processes.cc', 'worker_requests.cc',
  'port_gate.cc', 'port_scan.cc', 'port_watch.cc', 'worker_watch.cc')
app_worker_deps = [app_common_dep, task_dep, tls_dep, admin_dep, status_dep]
app_worker_lib = static_library('app-worker', app_worker_sources, implicit_include_directories: false,
  cpp_args: app_worker_root + version_args, dependencies: app_worker_deps)
app_worker_dep = declare_dependency(link_with: app_worker_lib, compile_args: app_worker_root, dependencies:
  app_worker_deps)
