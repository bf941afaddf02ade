# These exhaustive tests are slow, so compile them with -O2. The quick build (optimization=plain) cannot do that,
# because the flags must match those of its precompiled header.
laws_args = get_option('optimization') == 'plain' ? [] : ['-O2']
laws_sources = files('backend_model.cc', 'decide_laws_test.cc', 'endpoint_laws_test.cc', 'judge.cc')
sim_laws = executable('sim-laws', laws_sources, link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args + laws_args, dependencies: sidecar_dep)
foreach name : ['decide', 'endpoint']
  test('sim-laws-' + name, sim_laws, args: '--source-file=*' + name + '_laws_test.cc', timeout: 600, suite: 'sim')
endforeach
