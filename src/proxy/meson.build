# Builds the proxy library, which generates the haproxy.cfg of `shoal proxy`, decides when HAProxy loads it, and checks
# passwords. It does no I/O.
proxy_sources = files(
  'answer_rules.cc',
  'auth_probe.cc',
  'auth_rules.cc',
  'backend_tables.cc',
  'detours.cc',
  'error_pages.cc',
  'forwarded_headers.cc',
  'haproxy_variables.cc',
  'listeners.cc',
  'loader/configuration.cc',
  'loader/lines_choice.cc',
  'loader/loader.cc',
  'loader/loader_report.cc',
  'memory/admission.cc',
  'memory/budget.cc',
  'memory/relief.cc',
  'own_lines.cc',
  'password_check.cc',
  'password_queue.cc',
  'proxy_config.cc',
  'route_rules.cc',
)
routes_script_cc = custom_target('routes_script.cc', input: 'routes.lua', output: 'routes_script.cc', capture: true,
  command: ['sh', '-c', 'echo "$1" && printf %s "$2" && cat "$0" && echo "$3"', '@INPUT@',
    '#include "proxy/route_rules.h"', 'std::string_view shoal::proxy::routes_script_text() { return R"lua(', ')lua"; }'])
proxy_lib = static_library('proxy', proxy_sources, routes_script_cc, implicit_include_directories: false, cpp_args: proxy_root,
  dependencies: [admin_dep, base_dep, config_dep, haproxy_dep, route_dep, crypt])
proxy_dep = declare_dependency(link_with: proxy_lib, compile_args: proxy_root,
  dependencies: [admin_dep, base_dep, config_dep, route_dep])
