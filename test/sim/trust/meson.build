# Simulates a cluster that requires tokens, and a member that holds one task's token and attacks the other services.
simulator = executable('sim-trust', files('judge.cc', 'network.cc', 'node.cc', 'proxy.cc', 'rogue.cc', 'routes.cc',
  'task.cc', 'trust_test.cc', 'world.cc'), link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args,
  dependencies: [sidecar_sim_dep, status_dep, trust_dep])
test('sim-trust', simulator, timeout: 300, suite: 'sim')
test('sim-trust-sample', simulator, args: '--test-case=a member with*',
  env: {'SHOAL_SIM_SEEDS': '1..5'}, timeout: 120, suite: 'sample')
