# Simulates a series of deployments behind a sidecar, with servers of limited capacity.
simulator = executable('sim-releases', files('cluster.cc', 'releases_test.cc', 'worker.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep)
test('sim-releases', simulator, timeout: 300, suite: 'sim')
test('sim-releases-sample', simulator, args: '--test-case=through release after*',
  env: {'SHOAL_SIM_SEEDS': '1..2'}, timeout: 120, suite: 'sample')
