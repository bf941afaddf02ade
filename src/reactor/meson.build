# libuv and c-ares are seen by this folder alone.
reactor_sources = files('accepted.cc', 'adopted_process.cc', 'client_stream.cc', 'connect_probe.cc', 'crash_report.cc', 'descriptor_limit.cc', 'directory.cc', 'fd.cc', 'file.cc', 'file_watch.cc', 'handle.cc', 'hang_ups.cc', 'input_file.cc', 'left_behind.cc',
  'listener.cc', 'loop.cc', 'notify_sender.cc', 'notify_socket.cc', 'peer_connections.cc', 'pipe_reader.cc', 'process.cc', 'process_info.cc', 'reaper.cc', 'resolver.cc', 'run_state.cc', 'signals.cc',
  'socket_address.cc', 'socket_lock.cc', 'system.cc', 'tcp_stream.cc', 'terminal.cc', 'udp_socket.cc', 'unix_address.cc',
  'unix_listener.cc', 'unix_names.cc', 'connection_block.cc', 'helper_process.cc', 'http2_probe.cc', 'name_search.cc', 'name_server.cc', 'resolv_conf.cc', 'worker_sockets.cc')
# Outside the unity build: it needs the kernel's <linux/tcp.h>, which clashes with the C library's header.
tcp_table = static_library('tcp-table', 'tcp_table.cc', implicit_include_directories: false, cpp_args: reactor_root,
  dependencies: base_dep)
reactor_lib = static_library('reactor', reactor_sources, link_whole: tcp_table, implicit_include_directories: false, cpp_args: reactor_root, dependencies: [base_dep, uv, cares])
reactor_dep = declare_dependency(link_with: reactor_lib, compile_args: reactor_root, dependencies: [base_dep, uv, cares])
