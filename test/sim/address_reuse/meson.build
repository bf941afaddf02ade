# Simulates new tasks that reuse the addresses of dead tasks whose etcd keys have not yet expired.
simulator = executable('sim-address-reuse', files('address_reuse_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep)
test('sim-address-reuse', simulator, timeout: 300, suite: 'sim')
test('sim-address-reuse-sample', simulator, args: '--test-case=a reused address*',
  env: {'SHOAL_SIM_SEEDS': '1..15'}, timeout: 120, suite: 'sample')
