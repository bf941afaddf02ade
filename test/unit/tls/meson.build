# Builds the unit tests of src/tls/ as one doctest binary. They run shoal's TLS client against an in-memory Mbed TLS
# server.
if has_tls
  test('unit-tls', executable('unit-tls', files('client_test.cc', 'credentials_test.cc', 'name_constraints_test.cc',
    'account_key_test.cc', 'issuer_test.cc', 'pair.cc'), link_with: doctest_main,
    implicit_include_directories: false, dependencies: [tls_dep] + mbedtls,
    cpp_args: doctest_args), timeout: 120, suite: 'unit')
  # These tests judge real handshakes with the same server, so they cover the proxy's verdicts together with src/tls.
  test('unit-tls-handshakes', executable('unit-tls-handshakes', files('handshake_judge_test.cc', 'pair.cc'),
    link_with: doctest_main, implicit_include_directories: false, dependencies: [certificates_dep, tls_dep] + mbedtls,
    cpp_args: doctest_args), timeout: 120, suite: 'unit')
endif
