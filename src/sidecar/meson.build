sidecar_sources = files('admission.cc', 'answers.cc', 'connects.cc', 'core.cc', 'core_connects.cc', 'core_file.cc',
  'core_keys.cc', 'crashes.cc', 'desired_state.cc', 'explain.cc', 'file_servers.cc', 'floor.cc', 'foreign.cc', 'key_facts.cc',
  'last_pool.cc', 'outbox.cc', 'pool_facts.cc', 'proxy.cc', 'proxy_counts.cc', 'proxy_crashes.cc', 'proxy_floor.cc', 'proxy_foreign.cc',
  'proxy_old.cc', 'proxy_pools.cc', 'proxy_slots.cc', 'proxy_standing.cc', 'proxy_steps.cc', 'proxy_wanted.cc',
  'places.cc', 'queries.cc', 'reconciler.cc', 'registry.cc', 'server_table.cc', 'shared.cc', 'sidecar.cc', 'slots.cc', 'solicits.cc',
  'standing.cc', 'stop.cc', 'task_record.cc', 'waiting_queries.cc')
sidecar_lib = static_library('sidecar', sidecar_sources, implicit_include_directories: false, cpp_args: sidecar_root, dependencies: [base_dep, announce_dep, haproxy_dep])
sidecar_dep = declare_dependency(link_with: sidecar_lib, compile_args: sidecar_root, dependencies: [base_dep, announce_dep, haproxy_dep])
