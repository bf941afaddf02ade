etcd_sources = files(
  'backend_value.cc',
  'client.cc',
  'departures.cc',
  'fields.cc',
  'grpc_connection.cc',
  'grpc_status.cc',
  'key_table.cc',
  'lease_flags.cc',
  'lease_probe.cc',
  'login.cc',
  'messages.cc',
  'outage.cc',
  'quorum_probe.cc',
  'registration.cc',
  'responder.cc',
  'rule_mirror.cc',
  'service_key.cc',
  'share_keys.cc',
  'survey.cc',
  'watcher.cc',
)
etcd_lib = static_library('etcd', etcd_sources, implicit_include_directories: false, cpp_args: etcd_root, dependencies: [base_dep, share_dep, nghttp2])
etcd_dep = declare_dependency(link_with: etcd_lib, compile_args: etcd_root, dependencies: [base_dep, share_dep])
