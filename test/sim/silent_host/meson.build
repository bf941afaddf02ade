# SilentHosts and the sidecar's core among hosts that lose packets, pause and fall silent.
test('sim-silent-host', executable('sim-silent-host', files('silent_host_test.cc'), link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: sidecar_dep), timeout: 300, suite: 'sim')
