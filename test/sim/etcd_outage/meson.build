# Simulates tasks, a sidecar and HAProxy during outages of etcd.
simulator = executable('sim-etcd-outage', files('etcd_outage_test.cc', 'scenario.cc', 'world.cc',
  '../../support/etcd_store.cc'), link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args,
  dependencies: [etcd_dep, sidecar_dep])
test('sim-etcd-outage', simulator, timeout: 300, suite: 'sim')
test('sim-etcd-outage-sample', simulator, args: '--test-case=outages of etcd*',
  env: {'SHOAL_SIM_SEEDS': '1..50'}, timeout: 120, suite: 'sample')
