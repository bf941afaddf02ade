# swim: one doctest binary; each *_test.cc mirrors a file of src/swim/, the others a behaviour.
unit_swim_sources = files('broadcast_queue_test.cc', 'encrypted_streams_test.cc', 'encryption_test.cc',
  'lifeguard_test.cc', 'members_test.cc', 'packet_limits_test.cc', 'ping_payload_test.cc', 'probe_test.cc',
  'node_id_test.cc', 'profile_test.cc',
  'rename_test.cc', 'streams_test.cc', 'suspects_test.cc', 'update_rules_test.cc')
test('unit-swim', executable('unit-swim', unit_swim_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args, dependencies: swim_dep), timeout: 120, suite: 'unit')
