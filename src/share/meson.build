# Builds the `share` library, which splits a backend's requests between groups of tasks by tag, and runs rollouts.
share_sources = files(
  'comparison.cc',
  'criteria.cc',
  'deployment_record.cc',
  'judge.cc',
  'outage_watch.cc',
  'pace.cc',
  'rollout.cc',
  'rollout_plan.cc',
  'rule.cc',
  'rule_book.cc',
  'rule_change.cc',
  'rule_memory.cc',
  'rule_page.cc',
  'rule_sync.cc',
  'switch_watch.cc',
  'weights.cc',
)
share_lib = static_library('share', share_sources, implicit_include_directories: false, cpp_args: share_root,
  dependencies: [base_dep])
share_dep = declare_dependency(link_with: share_lib, compile_args: share_root, dependencies: base_dep)
