# tls: one doctest binary; the other side is the library's own server, in memory.
if has_tls
  test('unit-tls', executable('unit-tls', files('client_test.cc', 'credentials_test.cc', 'name_constraints_test.cc',
    'pair.cc'), link_with: doctest_main,
    implicit_include_directories: false, dependencies: [tls_dep] + mbedtls,
    cpp_args: doctest_args), timeout: 120, suite: 'unit')
endif
