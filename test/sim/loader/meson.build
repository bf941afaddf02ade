# Tests proxy::Loader on virtual time. The disk, `haproxy -c`, HAProxy and the proxy's parent process are simulated.
simulator = executable('sim-loader', files('loader_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: [proxy_dep, haproxy_dep])
test('sim-loader', simulator, timeout: 300, suite: 'sim')
test('sim-loader-sample', simulator, args: '--test-case=The proxy reaches*', env: {'SHOAL_SIM_SEEDS': '1..30'},
  timeout: 120, suite: 'sample')
