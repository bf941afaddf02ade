# Keys in etcd that outlast their tasks, at addresses that go to other tasks.
test('sim-address-reuse', executable('sim-address-reuse', files('address_reuse_test.cc', 'world.cc'),
  link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep),
  timeout: 300, suite: 'sim')
