# The rule books of tasks and sidecars, on a network that loses, repeats and cuts.
simulator = executable('sim-rules', files('rules_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: share_dep)
test('sim-rules', simulator, timeout: 300, suite: 'sim')
test('sim-rules-sample', simulator, args: '--test-case=rules converge*',
  env: {'SHOAL_SIM_SEEDS': '1..15'}, timeout: 120, suite: 'sample')
