# Builds one doctest binary for src/trust/. Each NAME_test.cc tests the source file of the same name. test/sim/trust
# tests the Guard and the Roster in a whole cluster.
unit_trust_sources = files(
  'dialer_test.cc',
  'hello_verifier_test.cc',
  'grant_test.cc',
  'guard_test.cc',
  'history_test.cc',
  'issuer_test.cc',
  'key_follower_test.cc',
  'ledger_test.cc',
  'rights_test.cc',
  'roster_test.cc',
  'message_filter_test.cc',
  'sessions_test.cc',
  'token_test.cc',
  'unit_grants_test.cc',
)
test('unit-trust', executable('unit-trust', unit_trust_sources, link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: trust_dep), timeout: 120, suite: 'unit')
