# The laws are exhaustive, so they are optimised. The quick build is the exception: its precompiled header forbids that.
laws_args = get_option('optimization') == 'plain' ? [] : ['-O2']
sim_laws = executable('sim-laws', files('decide_laws_test.cc', 'endpoint_laws_test.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args + laws_args, dependencies: sidecar_dep)
foreach name : ['decide', 'endpoint']
  test('sim-laws-' + name, sim_laws, args: '--source-file=*' + name + '_laws_test.cc', timeout: 600, suite: 'sim')
endforeach
