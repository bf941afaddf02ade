sidecar_sources = files(
  'core.cc', 'sidecar.cc', 'silent_hosts.cc', 'stop.cc', 'task_probes.cc', 'task_status.cc', 'unnamed_versions.cc',
  'unseen_loads.cc',
  'file/config_sync.cc', 'file/file_servers.cc',
  'gossip/answers.cc', 'gossip/failure_reports.cc', 'gossip/queries.cc', 'gossip/solicits.cc',
  'gossip/waiting_queries.cc',
  'policy/backups.cc', 'policy/decide.cc', 'policy/desired_state.cc', 'policy/ledger.cc', 'policy/load.cc',
  'policy/outliers.cc', 'policy/reconciler.cc', 'policy/share_rules.cc', 'policy/stalls.cc',
  'policy/traffic.cc', 'policy/vacancies.cc',
  'rotation/adoption.cc', 'rotation/candidates.cc', 'rotation/check_gaps.cc', 'rotation/ejector.cc',
  'rotation/rotation.cc', 'rotation/share_progress.cc', 'rotation/succession.cc', 'rotation/suspect_probes.cc',
  'runtime/batch.cc', 'runtime/drain_poller.cc', 'runtime/haproxy_instance.cc', 'runtime/health_checks.cc',
  'runtime/instance_status.cc', 'runtime/old_processes.cc', 'runtime/process_variables.cc', 'runtime/queue_drains.cc',
  'runtime/request_counter.cc', 'runtime/ring_positions.cc', 'runtime/saved_states.cc',
  'runtime/session_shutdowns.cc', 'runtime/slot_allocator.cc', 'runtime/step_commands.cc', 'runtime/step_replies.cc',
  'runtime/table_reader.cc',
  'table/backend_catalog.cc', 'table/backend_options.cc', 'table/crashes.cc', 'table/explain.cc', 'table/outbox.cc',
  'table/reporter.cc', 'table/server.cc', 'table/server_retry.cc', 'table/server_status.cc',
  'table/server_table.cc', 'table/server_task.cc', 'table/slots.cc', 'table/slow_start.cc',
  'tasks/admission.cc', 'tasks/connects.cc', 'tasks/endpoints.cc', 'tasks/freshness.cc', 'tasks/key_facts.cc',
  'tasks/last_pool.cc', 'tasks/registry.cc', 'tasks/task_record.cc',
)
sidecar_lib = static_library('sidecar', sidecar_sources, implicit_include_directories: false, cpp_args: sidecar_root, dependencies: [base_dep, announce_dep, haproxy_dep, share_dep])
sidecar_dep = declare_dependency(link_with: sidecar_lib, compile_args: sidecar_root, dependencies: [base_dep, announce_dep, haproxy_dep, share_dep])
