# Simulates a sidecar whose tasks change their ports.
simulator = executable('sim-port-moves', files('port_moves_test.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep)
test('sim-port-moves', simulator, timeout: 300, suite: 'sim')
test('sim-port-moves-sample', simulator, args: '--test-case=tasks change*',
  env: {'SHOAL_SIM_SEEDS': '1..20'}, timeout: 120, suite: 'sample')
