# The tree looks after itself: layers, banned names, lengths, dead files.
test('tidy', find_program('/usr/bin/python3', 'python3'), args: [files('tidy.py'), meson.project_source_root()], suite: 'tidy',
  timeout: 120)
test('tidy-rules', find_program('/usr/bin/python3', 'python3'), args: ['-B', files('tidy_test.py')], suite: 'tidy')
