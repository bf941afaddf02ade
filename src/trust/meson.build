# Builds the code that makes and checks tokens, and that authenticates what members with tokens say to each other.
trust_sources = files(
  'dialer.cc',
  'hello_verifier.cc',
  'grant.cc',
  'guard.cc',
  'history.cc',
  'issuer.cc',
  'key_fetch.cc',
  'key_follower.cc',
  'ledger.cc',
  'member_table.cc',
  'rights.cc',
  'roster.cc',
  'message_filter.cc',
  'sessions.cc',
  'token.cc',
  'token_report.cc',
  'unit_grants.cc',
)
trust_deps = [base_dep, route_dep, share_dep, wire_dep, swim_dep, serf_dep, announce_dep, admin_dep]
trust_lib = static_library('trust', trust_sources, implicit_include_directories: false, cpp_args: trust_root,
  dependencies: trust_deps)
trust_dep = declare_dependency(link_with: trust_lib, compile_args: trust_root, dependencies: trust_deps)
