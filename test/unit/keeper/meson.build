# keeper: one doctest binary; each *_test.cc mirrors a file of src/keeper/.
unit_keeper_sources = files('keeper_test.cc', 'note_log_test.cc', 'routine_lines_test.cc', 'stop_report_test.cc')
if unit_keeper_sources.length() > 0
  test('unit-keeper', executable('unit-keeper', unit_keeper_sources, link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args,
    dependencies: keeper_dep), timeout: 120, suite: 'unit')
endif
