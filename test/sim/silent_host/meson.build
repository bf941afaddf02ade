# Tests how a sidecar detects hosts that stop responding, in the presence of packet loss and short pauses.
simulator = executable('sim-silent-host', files('silent_host_test.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep)
test('sim-silent-host', simulator, timeout: 300, suite: 'sim')
test('sim-silent-host-sample', simulator, args: '--test-case=a silent host*',
  env: {'SHOAL_SIM_SEEDS': '1..8'}, timeout: 120, suite: 'sample')
