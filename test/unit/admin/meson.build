# admin: one doctest binary; each *_test.cc mirrors a file of src/admin/.
unit_admin_sources = files('api_dispatcher_test.cc', 'api_error_test.cc', 'api_test.cc', 'blockers_test.cc', 'event_ring_test.cc', 'exposition_test.cc', 'health_test.cc', 'http_client_test.cc', 'http_request_test.cc', 'service_notify_test.cc',
  'ecs_metadata_test.cc', 'http_head_test.cc', 'typed_fields_test.cc', 'shares_test.cc', 'sidecar_report_test.cc', 'status_test.cc',
  'local_story_test.cc')
test('unit-admin', executable('unit-admin', unit_admin_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args, dependencies: admin_dep), timeout: 120, suite: 'unit')
