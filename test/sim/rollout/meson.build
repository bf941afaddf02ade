# Tests the decisions of `shoal rollout` with simulated traffic.
simulator = executable('sim-rollout', files('outage_test.cc', 'rollout_test.cc', 'world.cc'),
  link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args, dependencies: share_dep)
test('sim-rollout', simulator, timeout: 300, suite: 'sim')
test('sim-rollout-sample', simulator, args: '--test-case=a bad version is*',
  env: {'SHOAL_SIM_SEEDS': '1..50'}, timeout: 120, suite: 'sample')
