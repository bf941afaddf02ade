# task: one doctest binary; each *_test.cc mirrors a file of src/task/.
unit_task_sources = files(
  'attachment_test.cc',
  'before_run_test.cc',
  'check_failure_test.cc',
  'drain_test.cc',
  'health_test.cc',
  'in_flight_test.cc',
  'last_resort_test.cc',
  'line_log_test.cc',
  'load_feedback_test.cc',
  'long_requests_test.cc',
  'page_trial_test.cc',
  'port_choice_test.cc',
  'port_review_test.cc',
  'readiness_test.cc',
  'release_links_test.cc',
  'renewal_test.cc',
  'renewer_test.cc',
  'stop_detector_test.cc',
  'supervisor_log_test.cc',
  'supervisor_restart_test.cc',
  'supervisor_table_test.cc',
  'supervisor_test.cc',
  'unit_variables_test.cc',
  'worker_env_test.cc',
)
if unit_task_sources.length() > 0
  test('unit-task', executable('unit-task', unit_task_sources, link_with: doctest_main, implicit_include_directories: false,
    cpp_args: doctest_args + ['-I' + meson.current_source_dir()],
    dependencies: task_dep), timeout: 120, suite: 'unit')
endif
