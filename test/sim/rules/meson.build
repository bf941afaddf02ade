# The rule books of tasks and sidecars, on a network that loses, repeats and cuts.
test('sim-rules', executable('sim-rules', files('rules_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: share_dep), timeout: 300, suite: 'sim')
