# Builds the unit tests of src/status/ as one doctest binary. They reuse the harness in test/unit/sidecar/.
unit_status_sources = files(
  'backend_labels_test.cc',
  'dropped_logs_test.cc',
  'file_blockers_test.cc',
  'file_log_test.cc',
  'mixed_backend_finding_test.cc',
  'routes_test.cc',
  'server_list_test.cc',
  'server_status_test.cc',
  'shares_test.cc',
  'sidecar_findings_test.cc',
  'sidecar_log_test.cc',
  'start_gate_test.cc',
  'task_report_test.cc',
  'verdict_test.cc',
  'worker_advice_test.cc',
)
test('unit-status', executable('unit-status', unit_status_sources, link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args,
  dependencies: status_dep), timeout: 120, suite: 'unit')
