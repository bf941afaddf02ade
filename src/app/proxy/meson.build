# Builds the handling of routes, certificates and reloads for `shoal proxy`. A sidecar with haproxy.route_map also uses
# the routing code.
app_proxy_sources = files(
  'cold_start.cc',
  'proxy_setup.cc',
  'routing.cc',
  'auth/auth_watch.cc',
  'auth/password_server.cc',
  'certificates/certificate_files.cc',
  'certificates/certificate_publisher.cc',
  'certificates/certificate_scan.cc',
  'certificates/certificate_store.cc',
  'certificates/handshake_batch.cc',
  'certificates/handshake_watch.cc',
  'certificates/https_report.cc',
  'certificates/https_service.cc',
  'certificates/local_authority.cc',
  'certificates/local_round.cc',
  'certificates/acme/account_registration.cc',
  'certificates/acme/acme_dir.cc',
  'certificates/acme/acme_holdings.cc',
  'certificates/acme/acme_orders.cc',
  'certificates/acme/challenge_server.cc',
  'certificates/acme/lego_run.cc',
  'haproxy/cli_session.cc',
  'haproxy/damaged_files.cc',
  'haproxy/lines_check.cc',
  'haproxy/proxy_files.cc',
  'haproxy/proxy_inputs.cc',
  'haproxy/proxy_reloads.cc',
  'haproxy/publisher.cc',
  'haproxy/withheld_variables.cc',
  'routes/known_peers.cc',
  'routes/mixed_backend_watch.cc',
  'routes/route_service.cc',
  'routes/route_peers.cc',
)
app_proxy_deps = [app_common_dep, app_gossip_dep, app_control_dep, app_haproxy_dep, proxy_dep, sidecar_dep,
  announce_dep, admin_dep, certificates_dep, status_dep]
app_proxy_deps += tls_dep
app_proxy_lib = static_library('app-proxy', app_proxy_sources, implicit_include_directories: false,
  cpp_args: app_proxy_root, dependencies: app_proxy_deps)
app_proxy_dep = declare_dependency(link_with: app_proxy_lib, compile_args: app_proxy_root, dependencies: app_proxy_deps)
