# sidecar::ConfigSync and haproxy::Reloader against a disk, `haproxy -c` and HAProxies on virtual time.
test('sim-config-file', executable('sim-config-file', files('config_file_test.cc', 'world.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep), timeout: 300, suite: 'sim')
