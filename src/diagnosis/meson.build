# Builds the diagnosis library, which explains problems with a worker, haproxy.cfg or a certificate to the operator.
diagnosis_sources = files('certificate_report.cc', 'file_blockers.cc', 'file_log.cc', 'mixed_backend_finding.cc',
  'host_report.cc', 'order_report.cc', 'worker_advice.cc')
diagnosis_lib = static_library('diagnosis', diagnosis_sources, implicit_include_directories: false,
  cpp_args: diagnosis_root, dependencies: [admin_dep, config_dep, haproxy_dep, proxy_dep, sidecar_dep, task_dep])
# Only admin and config are exported as dependencies, so that task code that uses this library cannot include the
# sidecar's headers.
diagnosis_dep = declare_dependency(link_with: diagnosis_lib, compile_args: diagnosis_root,
  dependencies: [admin_dep, config_dep])
