test('unit-change', executable('unit-change', files('task_reload_test.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: change_dep), timeout: 120, suite: 'unit')
