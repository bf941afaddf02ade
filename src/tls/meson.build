# The tls library is a TLS client that does no I/O. A build without Mbed TLS gets a stub that returns an error.
if has_tls
  tls_sources = files('certificate.cc', 'client.cc', 'credentials.cc', 'name_constraints.cc', 'test_certificates.cc',
    'verdict.cc', 'words.cc')
  tls_sources += files('account_key.cc')
else
  tls_sources = files('without.cc')
endif
tls_sources += files('chain_audit.cc', 'x509_fields.cc')
tls_sources += has_tls ? files('inspector.cc', 'signature.cc') : files('name_constraints.cc', 'without_inspector.cc')
tls_sources += has_tls ? files('issuer.cc', 'profile.cc') : files('issuer_without.cc')
tls_lib = static_library('tls', tls_sources, implicit_include_directories: false, cpp_args: tls_root,
  dependencies: [base_dep] + (has_tls ? mbedtls : []))
tls_dep = declare_dependency(link_with: tls_lib, compile_args: tls_root, dependencies: [base_dep])
