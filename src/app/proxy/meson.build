# Builds the handling of routes, certificates and reloads for `shoal proxy`. A sidecar with haproxy.route_map also uses
# the routing code.
app_proxy_sources = files('acme_dir.cc', 'acme_holdings.cc', 'https_report.cc', 'lego_run.cc',
  'acme_orders.cc', 'certificate_files.cc', 'certificate_scan.cc', 'certificate_store.cc',
  'challenge_server.cc',
  'cli_session.cc', 'https_service.cc', 'lines_check.cc', 'proxy_files.cc', 'proxy_inputs.cc', 'proxy_reloads.cc',
  'proxy_setup.cc', 'publisher.cc', 'route_desk.cc', 'route_peers.cc', 'routing.cc')
app_proxy_sources += files('damaged_files.cc', 'withheld_variables.cc')
app_proxy_sources += files('auth_watch.cc', 'mixed_backend_watch.cc', 'password_server.cc')
app_proxy_sources += files('certificate_publisher.cc')
app_proxy_sources += files('handshake_batch.cc', 'handshake_watch.cc')
app_proxy_sources += files('account_registration.cc')
app_proxy_sources += files('local_authority.cc', 'local_round.cc')
app_proxy_deps = [app_common_dep, app_gossip_dep, app_control_dep, app_haproxy_dep, proxy_dep, sidecar_dep,
  announce_dep, admin_dep, diagnosis_dep, status_dep]
app_proxy_deps += tls_dep
app_proxy_lib = static_library('app-proxy', app_proxy_sources, implicit_include_directories: false,
  cpp_args: app_proxy_root, dependencies: app_proxy_deps)
app_proxy_dep = declare_dependency(link_with: app_proxy_lib, compile_args: app_proxy_root, dependencies: app_proxy_deps)
