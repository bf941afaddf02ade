# Simulates how tasks and sidecars synchronize their traffic-splitting rules despite lost and duplicated packets and
# network partitions.
simulator = executable('sim-rules', files('rules_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: share_dep)
test('sim-rules', simulator, timeout: 300, suite: 'sim')
test('sim-rules-sample', simulator, args: '--test-case=rules converge*',
  env: {'SHOAL_SIM_SEEDS': '1..15'}, timeout: 120, suite: 'sample')
