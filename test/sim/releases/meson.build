# A sidecar's core, servers of limited capacity, and an orchestrator that deploys one release after the other.
test('sim-releases', executable('sim-releases', files('cluster.cc', 'releases_test.cc', 'worker.cc'),
  link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep),
  timeout: 300, suite: 'sim')
