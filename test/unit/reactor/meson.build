# reactor: one doctest binary; each *_test.cc mirrors a file of src/reactor/. Unlike the other unit tests these use
# loopback ports, processes and short timers: that is what the folder is about.
unit_reactor_sources = files('accepted_test.cc', 'adopted_process_test.cc', 'allocations.cc', 'connect_probe_test.cc', 'file_test.cc', 'file_watch_test.cc', 'hang_ups_test.cc', 'left_behind_test.cc', 'loop_test.cc', 'notify_sender_test.cc', 'notify_socket_test.cc', 'pipe_reader_test.cc', 'process_info_test.cc', 'process_test.cc',
  'resolver_test.cc', 'run_state_test.cc', 'system_test.cc', 'tcp_stream_test.cc', 'udp_socket_test.cc', 'unix_listener_test.cc',
  'client_stream_test.cc', 'peer_connections_test.cc', 'socket_lock_test.cc', 'tcp_table_test.cc', 'worker_sockets_test.cc',
  'background_job_test.cc', 'connection_block_test.cc', 'http2_probe_test.cc', 'resolv_conf_test.cc', 'stalls_test.cc',
  'reaper_test.cc', 'subprocess_test.cc')
# What qemu's user mode cannot do: adopt orphans, end with a parent, ask the kernel about TCP connections, pass on
# a TCP MD5 key, and execute itself again.
beyond_qemu = ['a worker*family are those in its group*', 'children that ignore SIGTERM*',
  'children that ended before the loop ran*', 'a child dies with its parent',
  'a child that is stopped*', 'left behind:*', 'the accept queue tells*',
  'the kernel tells what waits*', 'a blocked listener*', 'a listener on * is blocked*', 'listeners that share a port stay*',
  'the probe reaches a server whose new connections are blocked', 'connections to the same port at another address*',
  'this program can be executed again*']
test('unit-reactor', executable('unit-reactor', unit_reactor_sources, link_with: doctest_main,
  implicit_include_directories: false, dependencies: reactor_dep,
  cpp_args: doctest_args + ['-I' + meson.current_source_dir()]),
  args: meson.is_cross_build() ? ['--test-case-exclude=' + ','.join(beyond_qemu)] : [], timeout: 120, suite: 'unit')
