# diagnosis: what a running shoal tells its operator about a worker, a file or a certificate that is in trouble.
diagnosis_sources = files('certificate_report.cc', 'file_blockers.cc', 'file_log.cc', 'mixed_backend_finding.cc',
  'worker_advice.cc')
diagnosis_lib = static_library('diagnosis', diagnosis_sources, implicit_include_directories: false,
  cpp_args: diagnosis_root, dependencies: [admin_dep, config_dep, haproxy_dep, proxy_dep, sidecar_dep, task_dep])
# The other layers are not passed on, so that the folders of the task do not see the sidecar's headers.
diagnosis_dep = declare_dependency(link_with: diagnosis_lib, compile_args: diagnosis_root,
  dependencies: [admin_dep, config_dep])
