# Simulates tasks of three versions that restart, scale and fail in random order, while an operator shifts traffic
# between the versions.
simulator = executable('sim-versions', files('intent.cc', 'versions_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep)
test('sim-versions', simulator, timeout: 300, suite: 'sim')
test('sim-versions-sample', simulator, args: '--test-case=requests go to*',
  env: {'SHOAL_SIM_SEEDS': '1..2'}, timeout: 120, suite: 'sample')
