# Whole clusters on virtual time. What the binaries share is compiled once; each alone replaces operator new, to count.
# Several test cases of one binary are several meson tests, so that they run beside each other.
sim_lib = static_library('simulator', files('checkers.cc', 'cluster.cc', 'cluster_met.cc', 'cluster_streams.cc',
  'crowd.cc', 'digests.cc', 'network.cc', 'packet_checker.cc', 'plants.cc', 'results.cc', 'scenarios.cc', 'swarm.cc',
  '../support/allocation_counter.cc'),
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: serf_dep)
sim_dep = declare_dependency(link_with: sim_lib, dependencies: serf_dep)
sim_tests = executable('sim-tests', files('churn_test.cc', 'cluster_test.cc', 'crowd_test.cc', 'detection_test.cc', 'digest_test.cc',
  'join_storm_test.cc', 'results_test.cc', 'scenario_test.cc', 'swarm_test.cc', 'two_clusters_test.cc'), link_with: doctest_main,
  implicit_include_directories: false,
  cpp_args: doctest_args, dependencies: sim_dep)
foreach name, cases : {
  'churn': '--source-file=*churn_test.cc',
  'cluster': '--source-file=*cluster_test.cc',
  'crowd': '--source-file=*crowd_test.cc',
  'detection': '--source-file=*detection_test.cc',
  'join-storm': '--source-file=*join_storm_test.cc',
  'results': '--source-file=*results_test.cc',
  'scenarios-1': '--test-case=*first half*',
  'scenarios-2': '--test-case=*second half,scenarios have*',
  'swarm-1': '--test-case=*first sixty',
  'swarm-2': '--test-case=*second sixty',
  'swarm-3': '--test-case=*third sixty',
  'swarm-4': '--test-case=*fourth sixty',
  'two-clusters': '--source-file=*two_clusters_test.cc',
  'swarm-canary': '--test-case=canary*,the swarm draws*,*also beside other runs*',
}
  test('sim-' + name, sim_tests, args: cases, timeout: 300, suite: 'sim')
endforeach
# A suite of its own too: a second compiler has to run it.
test('sim-digests', sim_tests, args: '--source-file=*digest_test.cc', timeout: 300, suite: ['sim', 'digests'])
foreach name, main : {'sim': 'sim_main.cc', 'sim-results': 'results_main.cc'}
  executable(name, files(main), implicit_include_directories: false, cpp_args: doctest_args, dependencies: sim_dep)
endforeach

# The sidecar's core against a HAProxy on virtual time; needs neither swim nor serf. The release's -Os makes it slow.
sidecar_sim_lib = static_library('sidecar-simulator', files('haproxy_host.cc', 'haproxy_model.cc', 'haproxy_versions.cc', 'sidecar_checkers.cc',
  'sidecar_backend_watch.cc', 'sidecar_backup_checker.cc', 'sidecar_releases.cc', 'sidecar_rules.cc', 'sidecar_standby.cc',
  'sidecar_standby_plants.cc', 'sidecar_version_checker.cc',
  'sidecar_digests.cc', 'sidecar_identity_checker.cc', 'sidecar_plants.cc', 'sidecar_reload_checker.cc', 'sidecar_swarm.cc', 'sidecar_tasks.cc', 'sidecar_world.cc', '../support/allocation_counter.cc'),
  implicit_include_directories: false, cpp_args: doctest_args + (is_static ? ['-O2'] : []), dependencies: sidecar_dep)
sidecar_sim_dep = declare_dependency(link_with: sidecar_sim_lib, dependencies: sidecar_dep)
sidecar_sim_tests = executable('sim-sidecar-tests', files('announce_allocation_test.cc', 'haproxy_model_test.cc', 'sidecar_swarm_test.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_sim_dep)
foreach name, cases : {
  'model': '--source-file=*haproxy_model_test.cc,*announce_allocation_test.cc',
  'swarm-1': '--test-case=sidecar seeds*first*,sidecar seeds*second*',
  'swarm-2': '--test-case=sidecar seeds*third*,sidecar seeds*fourth*',
  'canary': '--test-case=canary*,the sidecar*draws*,*also beside other runs*',
}
  test('sim-sidecar-' + name, sidecar_sim_tests, args: cases, timeout: 300, suite: 'sim')
endforeach
test('sim-sidecar-digests', sidecar_sim_tests, args: '--test-case=the sidecar*digests*', timeout: 300,
  suite: ['sim', 'digests'])
sim_conversation = executable('sim-conversation', files('conversation.cc', 'conversation_test.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_sim_dep)
test('sim-conversation', sim_conversation, args: '--test-case-exclude=*seeds more', timeout: 300, suite: 'sim')
test('sim-conversation-more', sim_conversation, args: '--test-case=*seeds more', timeout: 300, suite: 'sim')
executable('sim-sidecar', files('sidecar_main.cc'), implicit_include_directories: false, cpp_args: doctest_args,
  dependencies: sidecar_sim_dep)

# One folder for each further simulator. The suite `sample` has as many of their seeds as the quick build runs in seconds.
foreach folder : ['address_reuse', 'changes', 'config_file', 'drain', 'ejection', 'etcd_outage', 'laws', 'loader',
  'releases', 'renewals', 'rollout', 'port_moves', 'routes', 'rules', 'silent_host', 'trust', 'versions']
  subdir(folder)
endforeach
