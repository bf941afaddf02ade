sidecar_sources = files('admission.cc', 'adoption.cc', 'answers.cc', 'backend_catalog.cc', 'backend_options.cc', 'batch.cc', 'config_sync.cc',
  'connects.cc', 'core.cc', 'core_connects.cc', 'core_file.cc', 'core_keys.cc', 'crashes.cc', 'desired_state.cc',
  'drain_poller.cc', 'explain.cc', 'file_servers.cc', 'floor.cc', 'foreign.cc', 'haproxy_instance.cc',
  'health_checks.cc', 'key_facts.cc', 'last_pool.cc', 'old_processes.cc', 'outbox.cc', 'places.cc', 'pool_facts.cc',
  'queries.cc', 'reconciler.cc', 'registry.cc', 'removal_floor.cc', 'reporter.cc', 'request_counter.cc',
  'ring_positions.cc', 'ejector.cc', 'outliers.cc', 'traffic.cc',
  'ring_positions.cc',
  'file_shares.cc', 'session_shutdowns.cc', 'share_rules.cc', 'share_weights.cc', 'silent_hosts.cc',
'confirmations.cc', 'identity.cc',
  'saved_states.cc', 'server.cc', 'server_goal.cc', 'server_retry.cc', 'server_status.cc', 'server_table.cc',
  'sidecar.cc', 'slot_allocator.cc', 'slots.cc', 'slow_start.cc', 'solicits.cc', 'standing.cc', 'step_commands.cc', 'step_replies.cc',
  'stop.cc', 'table_reader.cc', 'task_record.cc', 'waiting_queries.cc')
sidecar_lib = static_library('sidecar', sidecar_sources, implicit_include_directories: false, cpp_args: sidecar_root, dependencies: [base_dep, announce_dep, haproxy_dep, share_dep])
sidecar_dep = declare_dependency(link_with: sidecar_lib, compile_args: sidecar_root, dependencies: [base_dep, announce_dep, haproxy_dep, share_dep])
