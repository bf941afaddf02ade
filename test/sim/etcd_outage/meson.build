# Tasks, etcd, a sidecar's cores and a HAProxy through outages of etcd.
test('sim-etcd-outage', executable('sim-etcd-outage', files('etcd_outage_test.cc', 'scenario.cc', 'world.cc',
  '../../support/etcd_store.cc'), link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args,
  dependencies: [etcd_dep, sidecar_dep]), timeout: 300, suite: 'sim')
