# libuv and c-ares are seen by this folder alone.
reactor_sources = files(
  'bare_fork.cc', 'descriptor_limit.cc', 'fd.cc', 'handle.cc', 'loop.cc', 'output.cc', 'signals.cc',
  'socket_address.cc', 'system.cc',
  'dns/name_search.cc', 'dns/name_server.cc', 'dns/resolv_conf.cc', 'dns/resolver.cc',
  'fs/directory.cc', 'fs/file.cc', 'fs/file_watch.cc', 'fs/forked_call.cc', 'fs/input_file.cc', 'fs/mounts.cc',
  'fs/output_relay.cc', 'fs/output_state.cc', 'fs/parked_file.cc', 'fs/relay_input.cc', 'fs/relayed_file.cc',
  'fs/stall_guard.cc',
  'net/accepted.cc', 'net/client_stream.cc', 'net/connect_probe.cc', 'net/connection_block.cc', 'net/hang_ups.cc',
  'net/http2_probe.cc', 'net/listener.cc', 'net/listener_events.cc', 'net/peer_connections.cc', 'net/socket_lock.cc', 'net/tcp_stream.cc',
  'net/udp_socket.cc', 'net/unix_address.cc', 'net/unix_listener.cc', 'net/unix_names.cc',
  'process/adopted_process.cc', 'process/background_job.cc', 'process/crash_report.cc', 'process/helper_process.cc',
  'process/left_behind.cc', 'process/notify_sender.cc', 'process/notify_socket.cc', 'process/pipe_reader.cc', 'process/process.cc',
  'process/process_info.cc', 'process/reaper.cc', 'process/run_state.cc', 'process/terminal.cc',
  'process/detached_process.cc', 'process/posted_text.cc', 'process/shared_note.cc',
  'process/subprocess.cc', 'process/worker_sockets.cc',
)
reactor_sources += files('net/blocking_stream.cc')
# Outside the unity build: it needs the kernel's <linux/tcp.h>, which clashes with the C library's header.
tcp_table = static_library('tcp-table', 'net/tcp_table.cc', implicit_include_directories: false, cpp_args: reactor_root,
  dependencies: base_dep)
reactor_lib = static_library('reactor', reactor_sources, link_with: tcp_table, implicit_include_directories: false, cpp_args: reactor_root, dependencies: [base_dep, uv, cares])
reactor_dep = declare_dependency(link_with: reactor_lib, compile_args: reactor_root, dependencies: [base_dep, uv, cares])
