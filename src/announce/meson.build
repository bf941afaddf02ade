# The generated code is seen by this folder alone.
announce_sources = files('announcer_move.cc',
  'announcer.cc', 'announcer_set.cc', 'announcer_view.cc', 'codec.cc', 'direct_query.cc',
  'haproxy_list.cc', 'haproxy_mark.cc',
  'lifelines.cc', 'renew_codec.cc', 'report_codec.cc', 'route_codec.cc', 'rule_codec.cc', 'sidecar_history.cc',
  'trust_codec.cc')
announce_lib = static_library('announce', announce_sources, implicit_include_directories: false, cpp_args: announce_root,
  dependencies: [base_dep, route_dep, share_dep, shoal_pb_dep])
announce_dep = declare_dependency(link_with: announce_lib, compile_args: announce_root, dependencies: [base_dep, route_dep, share_dep])
