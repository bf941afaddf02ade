# Simulates a year of ACME orders and renewals, with outages of the authority and restarts of the proxies.
simulator = executable('sim-renewals', files('authority.cc', 'renewals_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: certificates_dep)
test('sim-renewals', simulator, timeout: 300, suite: 'sim')
test('sim-renewals-sample', simulator, args: '--test-case=a year*',
  env: {'SHOAL_SIM_SEEDS': '1..1'}, timeout: 120, suite: 'sample')
