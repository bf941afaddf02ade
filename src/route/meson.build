# This library decides which backend gets the requests for a host and path, and keeps these routes in sync between
# proxies.
route_sources = files('added_protection.cc', 'answers.cc', 'claims.cc', 'demand_index.cc', 'demands.cc',
  'foreign_placeholders.cc', 'header_edits.cc', 'inheritance.cc', 'mixed_backends.cc', 'option_table.cc', 'option_values.cc', 'options.cc', 'path_guards.cc',
  'peer_sync.cc', 'percent.cc', 'proposal.cc', 'protection.cc', 'proxy_map.cc', 'redirect_loops.cc', 'route.cc', 'route_map.cc',
  'route_table.cc', 'router.cc', 'router_additions.cc', 'router_revocations.cc',
  'router_trials.cc', 'router_versions.cc', 'same_pages.cc', 'sample_request.cc', 'stripped_paths.cc',
  'url.cc', 'variant_order.cc')
route_lib = static_library('route', route_sources, implicit_include_directories: false, cpp_args: route_root,
  dependencies: [base_dep])
route_dep = declare_dependency(link_with: route_lib, compile_args: route_root, dependencies: base_dep)
