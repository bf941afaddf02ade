# Tests the output of the CLI commands, and the command-line parser. The parser's tests use a small sample command
# table; app/command_table_test.cc tests the real table.
unit_cli_sources = files(
  'probation_test.cc',
  'changed_variables_test.cc',
  'command_test.cc',
  'consent_text_test.cc',
  'control_answer_test.cc',
  'deployment_test.cc',
  'event_text_test.cc',
  'explanation_test.cc',
  'findings_test.cc',
  'maintenance_verdict_test.cc',
  'refusal_watch_test.cc',
  'renew_test.cc',
  'rollout_test.cc',
  'certificates_text_test.cc',
  'routes_text_test.cc',
  'share_test.cc',
  'task_choice_test.cc',
  'task_names_test.cc',
  'task_table_test.cc',
  'url_verdict_test.cc',
  'wait_verdict_test.cc',
)
test('unit-cli', executable('unit-cli', unit_cli_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args, dependencies: cli_dep), timeout: 120, suite: 'unit')
