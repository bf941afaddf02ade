# Simulates how a sidecar takes servers out of rotation when they fail requests.
simulator = executable('sim-ejection', files('ejection_test.cc', 'steady_errors.cc', 'world.cc'),
  link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep)
test('sim-ejection', simulator, timeout: 300, suite: 'sim')
test('sim-ejection-sample', simulator, args: '--test-case=failing servers leave*',
  env: {'SHOAL_SIM_SEEDS': '1..5'}, timeout: 120, suite: 'sample')
