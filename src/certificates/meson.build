# Builds the certificates library, which chooses the certificates that `shoal proxy` serves, decides when to order or
# issue new ones, and reports on them. It does no I/O.
certificates_sources = files(
  'certificate.cc',
  'certificate_chain.cc',
  'certificate_directory.cc',
  'certificate_intake.cc',
  'certificate_list.cc',
  'pem_blocks.cc',
  'acme/account_exchange.cc',
  'acme/certificate_needs.cc',
  'acme/challenge_request.cc',
  'acme/lego.cc',
  'acme/lego_attempt.cc',
  'acme/lego_output.cc',
  'acme/order_book.cc',
  'acme/order_failure.cc',
  'acme/order_planner.cc',
  'acme/retry_after.cc',
  'acme/wildcard_advice.cc',
  'handshake/chain_verdict.cc',
  'handshake/handshake_book.cc',
  'handshake/handshake_judge.cc',
  'local_ca/local_leaves.cc',
  'local_ca/local_scope.cc',
  'local_ca/local_signer.cc',
  'report/certificate_report.cc',
  'report/host_report.cc',
  'report/order_report.cc',
)
certificates_deps = [admin_dep, base_dep, config_dep, proxy_dep, route_dep]
certificates_lib = static_library('certificates', certificates_sources, implicit_include_directories: false,
  cpp_args: certificates_root, dependencies: certificates_deps + [haproxy_dep, tls_dep])
certificates_dep = declare_dependency(link_with: certificates_lib, compile_args: certificates_root,
  dependencies: certificates_deps)
