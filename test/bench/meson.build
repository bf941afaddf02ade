# test/bench/instructions runs this program under callgrind to count the instructions on shoal's hot paths.
executable('hot-paths', files('hot_paths.cc'), implicit_include_directories: false,
  cpp_args: doctest_args, link_args: lto_link_args,
  dependencies: [serf_dep, sidecar_dep])
foreach name : ['instructions', 'run']
  test('bench-' + name, find_program('/usr/bin/python3', 'python3'), args: ['-B', files(name + '_test.py')], suite: 'unit')
endforeach
