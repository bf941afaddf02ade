# Tests sidecar::ConfigSync and haproxy::Reloader on virtual time. The disk, `haproxy -c` and HAProxy are simulated.
simulator = executable('sim-config-file', files('config_file_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep)
test('sim-config-file', simulator, timeout: 300, suite: 'sim')
test('sim-config-file-sample', simulator, args: '--test-case=The file and every*',
  env: {'SHOAL_SIM_SEEDS': '1..50'}, timeout: 120, suite: 'sample')
