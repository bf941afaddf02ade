# A task's supervisor, drain and announcer against a model of sidecars, etcd, HAProxy and requests.
test('sim-drain', executable('sim-drain', files('checker.cc', 'drain_test.cc', 'simulation.cc', 'world.cc'),
  link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args,
  dependencies: [task_dep, announce_dep]), timeout: 300, suite: 'sim')
