# A sidecar's core and a HAProxy whose servers fail requests.
test('sim-ejection', executable('sim-ejection', files('ejection_test.cc', 'steady_errors.cc', 'world.cc'),
  link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep),
  timeout: 300, suite: 'sim')
