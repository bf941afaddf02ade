# Simulates how proxies synchronize their route tables despite packet loss and network partitions.
simulator = executable('sim-routes', files('routes_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: route_dep)
test('sim-routes', simulator, timeout: 300, suite: 'sim')
test('sim-routes-sample', simulator, args: '--test-case=proxies agree*',
  env: {'SHOAL_SIM_SEEDS': '1..6'}, timeout: 120, suite: 'sample')
