# etcd: one doctest binary; each *_test.cc mirrors a file of src/etcd/. etcd_store_test.cc compares the model that the
# others use with a recording of the real one.
unit_etcd_sources = files(
  '../../support/etcd_store.cc',
  'backend_value_test.cc',
  'client_property_test.cc',
  'client_test.cc',
  'client_user_test.cc',
  'departures_test.cc',
  'etcd_store_test.cc',
  'grpc_connection_test.cc',
  'key_table_test.cc',
  'lease_probe_test.cc',
  'login_test.cc',
  'messages_test.cc',
  'outage_test.cc',
  'quorum_probe_test.cc',
  'recorded_connection_test.cc',
  'registration_test.cc',
  'registration_weather_test.cc',
  'service_key_test.cc',
  'watcher_test.cc',
  'watcher_weather_test.cc',
)
test('unit-etcd', executable('unit-etcd', unit_etcd_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args,
  dependencies: [etcd_dep, nghttp2]), timeout: 120, suite: 'unit')
