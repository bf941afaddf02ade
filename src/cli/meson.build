# cli: the parser of the command line, the help, and what the commands decide and print. It does no I/O.
cli_sources = files(
  'cluster_findings.cc',
  'command.cc',
  'command_line.cc',
  'command_list.cc',
  'consent_text.cc',
  'control_answer.cc',
  'control_text.cc',
  'event_text.cc',
  'explanation.cc',
  'findings_text.cc',
  'flag_values.cc',
  'help.cc',
  'member_views.cc',
  'outcome.cc',
  'renew_rotation.cc',
  'renew_text.cc',
  'rollout_look.cc',
  'rollout_notes.cc',
  'rollout_text.cc',
  'routes_text.cc',
  'share_answer.cc',
  'share_change.cc',
  'share_report.cc',
  'status_text.cc',
  'task_choice.cc',
  'task_names.cc',
  'wait_verdict.cc',
)
cli_deps = [base_dep, admin_dep, config_dep]
cli_lib = static_library('cli', cli_sources, implicit_include_directories: false, cpp_args: cli_root,
  dependencies: cli_deps)
cli_dep = declare_dependency(link_with: cli_lib, compile_args: cli_root, dependencies: cli_deps)
