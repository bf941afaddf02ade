# This library holds the logic of `shoal proxy`, which generates haproxy.cfg, chooses the certificates to serve, and
# decides when to order new ones.
proxy_sources = files('certificate_needs.cc', 'lego.cc', 'lego_output.cc', 'order_failure.cc', 'order_planner.cc',
  'wildcard_advice.cc', 'acme.cc', 'backend_tables.cc', 'certificate.cc', 'certificate_intake.cc', 'certificate_list.cc', 'order_book.cc',
  'proxy_config.cc')
proxy_sources += files('chain_verdict.cc', 'handshake_book.cc', 'handshake_judge.cc')
proxy_sources += files('certificate_chain.cc', 'certificate_directory.cc', 'haproxy_variables.cc', 'pem_blocks.cc')
proxy_sources += files('account_exchange.cc')
proxy_sources += files('local_leaves.cc', 'local_scope.cc', 'local_signer.cc')
proxy_sources += files('auth_probe.cc', 'auth_rules.cc', 'detours.cc', 'error_pages.cc', 'route_rules.cc')
proxy_sources += files('password_check.cc', 'password_queue.cc')
routes_script_cc = custom_target('routes_script.cc', input: 'routes.lua', output: 'routes_script.cc', capture: true,
  command: ['sh', '-c', 'echo "$1" && printf %s "$2" && cat "$0" && echo "$3"', '@INPUT@',
    '#include "proxy/route_rules.h"', 'std::string_view shoal::proxy::routes_script_text() { return R"lua(', ')lua"; }'])
proxy_lib = static_library('proxy', proxy_sources, routes_script_cc, implicit_include_directories: false, cpp_args: proxy_root,
  dependencies: [admin_dep, base_dep, config_dep, haproxy_dep, route_dep, tls_dep, crypt])
proxy_dep = declare_dependency(link_with: proxy_lib, compile_args: proxy_root,
  dependencies: [admin_dep, base_dep, config_dep, route_dep])
