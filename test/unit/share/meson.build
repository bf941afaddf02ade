# Builds the unit tests of src/share/ as one doctest binary. Each *_test.cc tests the source file of the same name.
unit_share_sources = files(
  'comparison_test.cc',
  'judge_test.cc',
  'rollout_plan_test.cc',
  'rollout_test.cc',
  'rule_book_test.cc',
  'rule_memory_test.cc',
  'rule_sync_test.cc',
  'rule_test.cc',
  'weights_test.cc',
)
test('unit-share', executable('unit-share', unit_share_sources, link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: share_dep), timeout: 120, suite: 'unit')
