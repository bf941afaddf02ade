# Tests how a task drains its worker, using simulated sidecars, etcd, HAProxies and requests.
simulator = executable('sim-drain',
  files('checker.cc', 'drain_test.cc', 'renewal_test.cc', 'simulation.cc', 'world.cc'),
  link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args, dependencies: [task_dep,
  announce_dep])
test('sim-drain', simulator, timeout: 300, suite: 'sim')
test('sim-drain-sample', simulator, args: '--test-case=every drain ends*',
  env: {'SHOAL_SIM_SEEDS': '1..250'}, timeout: 120, suite: 'sample')
