# Builds the code that connects the serf gossip node to sockets and files.
app_gossip_sources = files(
  'admission_driver.cc',
  'cluster_joiner.cc',
  'cookie_secret.cc',
  'ecs_tags.cc',
  'gossip_address.cc',
  'gossip_driver.cc',
  'gossip_keys.cc',
  'gossip_lifelines.cc',
  'gossip_sockets.cc',
  'gossip_streams.cc',
  'key_change.cc',
  'key_courier.cc',
  'key_keeper.cc',
  'key_manager.cc',
  'ledger_file.cc',
  'memory_file.cc',
  'node_runner.cc',
  'snapshot_file.cc',
  'trust_driver.cc',
  'user_event_relay.cc',
)
app_gossip_deps = [app_common_dep, gossip_dep, wire_dep, swim_dep, serf_dep, announce_dep, admin_dep]
app_gossip_lib = static_library('app-gossip', app_gossip_sources, implicit_include_directories: false,
  cpp_args: app_gossip_root + version_args, dependencies: app_gossip_deps)
app_gossip_dep = declare_dependency(link_with: app_gossip_lib, compile_args: app_gossip_root, dependencies:
  app_gossip_deps)
