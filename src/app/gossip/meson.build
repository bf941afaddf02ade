# The serf node on real sockets and files.
app_gossip_sources = files('ecs_tags.cc', 'gossip_address.cc', 'gossip_alone.cc', 'gossip_driver.cc', 'gossip_keys.cc',
  'gossip_lifelines.cc', 'gossip_news.cc', 'gossip_sockets.cc', 'gossip_troubles.cc', 'join_gate.cc',
  'exposure_watch.cc', 'member_status.cc', 'own_address.cc', 'snapshot_file.cc')
app_gossip_deps = [app_common_dep, wire_dep, swim_dep, serf_dep, announce_dep, admin_dep]
app_gossip_lib = static_library('app-gossip', app_gossip_sources, implicit_include_directories: false,
  cpp_args: app_gossip_root + version_args, dependencies: app_gossip_deps)
app_gossip_dep = declare_dependency(link_with: app_gossip_lib, compile_args: app_gossip_root, dependencies:
  app_gossip_deps)
