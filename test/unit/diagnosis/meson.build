# Builds one doctest binary for src/diagnosis/. Each NAME_test.cc tests the source file of the same name.
unit_diagnosis_sources = files('certificate_report_test.cc', 'file_blockers_test.cc', 'file_log_test.cc',
  'host_report_test.cc', 'mixed_backend_finding_test.cc', 'worker_advice_test.cc')
test('unit-diagnosis', executable('unit-diagnosis', unit_diagnosis_sources, link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args,
  dependencies: [diagnosis_dep, haproxy_dep, proxy_dep, sidecar_dep, task_dep]), timeout: 120, suite: 'unit')
