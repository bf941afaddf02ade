# sidecar: one doctest binary; each *_test.cc mirrors a file of src/sidecar/.
unit_sidecar_sources = files('admission_test.cc', 'adoption_test.cc', 'backend_catalog_test.cc', 'batch_test.cc',
  'backend_options_test.cc', 'backups_test.cc', 'shared_outage_test.cc', 'backend_meter_test.cc', 'cloudwatch_test.cc',
  'config_sync_test.cc', 'connects_test.cc', 'core_check_test.cc', 'core_crashes_test.cc', 'core_dry_run_test.cc',
  'core_file_test.cc', 'core_floor_test.cc', 'core_foreign_test.cc', 'core_lifeline_test.cc', 'core_old_test.cc',
  'core_operator_test.cc', 'core_refusals_test.cc',
  'core_reload_test.cc', 'core_routes_test.cc', 'core_slots_test.cc', 'core_test.cc', 'desired_state_test.cc',
  'drain_poller_test.cc', 'file_servers_test.cc', 'floor_test.cc', 'health_checks_test.cc', 'key_facts_test.cc',
  'last_pool_test.cc', 'load_check_test.cc', 'old_processes_test.cc', 'plan_schedule_test.cc', 'queries_test.cc', 'reconciler_test.cc',
  'registry_test.cc', 'rotation_test.cc', 'request_counter_test.cc', 'candidates_test.cc', 'server_retry_test.cc',
  'ring_positions_test.cc', 'core_ownership_test.cc', 'ejector_test.cc', 'outliers_test.cc', 'traffic_test.cc',
  'error_spell_test.cc', 'ledger_test.cc', 'load_test.cc', 'process_variables_test.cc', 'queue_drains_test.cc',
  'shared_failure_test.cc',
  'server_status_test.cc', 'sidecar_test.cc', 'slot_allocator_test.cc', 'silent_hosts_test.cc', 'slots_test.cc', 'step_commands_test.cc',
  'core_shares_test.cc', 'stop_test.cc', 'table_reader_test.cc', 'task_record_test.cc', 'waiting_queries_test.cc',
  'backend_configs_test.cc', 'first_file_test.cc', 'lease_wait_test.cc', 'target_test.cc',
  'pause_test.cc', 'tenures_test.cc', 'warm_up_level_test.cc', 'warm_ups_test.cc')
# Optimised a little: its harness goes through hours of virtual time.
# The quick build cannot optimise, because its precompiled header forbids that.
unit_sidecar_args = get_option('optimization') == 'plain' ? [] : ['-O1']
test('unit-sidecar', executable('unit-sidecar', unit_sidecar_sources, link_with: doctest_main,
  implicit_include_directories: false, dependencies: sidecar_dep,
  cpp_args: doctest_args + unit_sidecar_args), timeout: 120, suite: 'unit')
