# Builds the servers for the control socket, HTTP and serf's RPC port.
app_control_sources = files('control_server.cc', 'control_socket.cc', 'gossip_control.cc', 'http_server.cc',
  'haproxy_directory.cc', 'maintenance_api.cc', 'metrics.cc', 'operator_join.cc', 'notice_sender.cc',
  'query_client.cc', 'rpc_commands.cc', 'rpc_server.cc', 'server_queries.cc',
  'report_survey.cc', 'report_responder.cc', 'rule_exchanges.cc', 'share_service.cc', 'share_queries.cc', 'stall_report.cc',
  'membership_api.cc', 'renew_api.cc', 'servers_api.cc', 'services_api.cc', 'status_desk.cc', 'steer_api.cc',
  'call_server.cc', 'packed_text.cc', 'token_api.cc', 'rule_copies.cc', 'member_sample.cc')
app_control_deps = [app_common_dep, app_gossip_dep, wire_dep, serf_dep, rpc_dep, announce_dep, admin_dep, cli_dep]
app_control_lib = static_library('app-control', app_control_sources, implicit_include_directories: false,
  cpp_args: app_control_root + version_args, dependencies: app_control_deps)
app_control_dep = declare_dependency(link_with: app_control_lib, compile_args: app_control_root, dependencies:
  app_control_deps)
