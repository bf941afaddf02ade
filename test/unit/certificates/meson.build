# Builds the unit tests of src/certificates/ as one doctest binary. Each *_test.cc tests the source of the same name.
unit_certificates_sources = files(
  'account_exchange_test.cc',
  'certificate_directory_test.cc',
  'certificate_intake_test.cc',
  'certificate_list_test.cc',
  'certificate_report_test.cc',
  'certificate_test.cc',
  'challenge_request_test.cc',
  'handshake_book_test.cc',
  'host_report_test.cc',
  'lego_attempt_test.cc',
  'lego_output_test.cc',
  'lego_test.cc',
  'local_leaves_test.cc',
  'local_scope_test.cc',
  'order_book_test.cc',
  'order_planner_test.cc',
  'wildcard_advice_test.cc',
)
unit_certificates_sources += has_tls ? files('local_signer_test.cc') : []
test('unit-certificates', executable('unit-certificates', unit_certificates_sources, link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: [certificates_dep, haproxy_dep, tls_dep]),
  timeout: 120, suite: 'unit')
