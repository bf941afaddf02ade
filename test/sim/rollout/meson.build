# `shoal rollout`'s core against made-up traffic.
test('sim-rollout', executable('sim-rollout', files('rollout_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: share_dep), timeout: 300, suite: 'sim')
