# Builds the code that uses HAProxy's runtime sockets, writes its configuration file, and reloads it.
hold_script_cc = custom_target('hold_script.cc', input: '../../../packaging/hold.lua', output: 'hold_script.cc',
  capture: true, command: ['sh', '-c', 'echo "$1" && printf %s "$2" && cat "$0" && echo "$3"', '@INPUT@',
    '#include "app/haproxy/haproxy_program.h"', 'std::string_view shoal::app::hold_script_text() { return R"lua(', ')lua"; }'])
app_haproxy_sources = files('config_writer.cc', 'connect_result.cc', 'file_check.cc',
  'file_preflight.cc', 'haproxy_look.cc', 'haproxy_program.cc', 'haproxy_reload.cc', 'pool_file.cc', 'reload_hints.cc',
  'marked_haproxy.cc', 'refusing_servers.cc', 'runtime_streams.cc')
app_haproxy_deps = [app_common_dep, app_inspect_dep, haproxy_dep, sidecar_dep, task_dep, admin_dep, status_dep]
app_haproxy_lib = static_library('app-haproxy', app_haproxy_sources, hold_script_cc, implicit_include_directories: false,
  cpp_args: app_haproxy_root + version_args, dependencies: app_haproxy_deps)
app_haproxy_dep = declare_dependency(link_with: app_haproxy_lib, compile_args: app_haproxy_root, dependencies:
  app_haproxy_deps)
