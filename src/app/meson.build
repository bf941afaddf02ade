# app: puts the capabilities together.
app_sources = files('announcements.cc', 'commands.cc', 'config_writer.cc', 'control_client.cc', 'control_exchange.cc', 'control_server.cc', 'control_socket.cc', 'doctor.cc', 'control_text.cc',
  'event_text.cc', 'etcd_files.cc', 'etcd_keys.cc', 'etcd_link.cc', 'etcd_pulse.cc', 'etcd_registrar.cc', 'etcd_source.cc', 'etcd_tls.cc', 'gossip_address.cc', 'gossip_alone.cc', 'gossip_control.cc',
  'gossip_driver.cc', 'gossip_keys.cc', 'gossip_lifelines.cc', 'gossip_news.cc', 'gossip_sockets.cc', 'gossip_troubles.cc', 'held_lifelines.cc', 'haproxy_look.cc', 'haproxy_reload.cc', 'http_server.cc', 'look_commands.cc', 'member_status.cc', 'metrics.cc', 'operator_join.cc',
  'own_address.cc', 'pool_file.cc', 'process_limits.cc', 'proxy_process.cc', 'quiet_port.cc', 'ready_probe.cc', 'reload_hints.cc', 'reload_signal.cc', 'rpc_commands.cc', 'rpc_server.cc', 'runtime_streams.cc',
  'server_list.cc', 'server_queries.cc', 'settings_file.cc', 'settings_input.cc', 'service_manager.cc', 'service_socket.cc', 'short_command.cc', 'sidecar_app.cc', 'sidecar_findings.cc', 'sidecar_log.cc', 'sidecar_metrics.cc', 'sidecar_options.cc', 'sidecar_view.cc',
  'sidecar_words.cc', 'snapshot_file.cc', 'status_desk.cc', 'status_text.cc', 'steering.cc', 'supervised_app.cc', 'supervisor_log.cc', 'task_app.cc',
  'task_names.cc', 'task_services.cc', 'task_view.cc', 'worker_advice.cc', 'worker_notify.cc', 'worker_output.cc', 'worker_probe.cc', 'worker_processes.cc', 'worker_requests.cc', 'worker_watch.cc')
app_deps = [base_dep, config_dep, wire_dep, swim_dep, serf_dep, rpc_dep, announce_dep, haproxy_dep, sidecar_dep, task_dep, keeper_dep, etcd_dep, tls_dep, admin_dep, reactor_dep]
app_args = app_root + ['-DSHOAL_VERSION="' + meson.project_version() + '"']
# A library of its own, so that a new commit compiles one line.
commit_cc = vcs_tag(command: [meson.project_source_root() / 'packaging/release/commit'], input: 'commit.cc.in',
  output: 'commit.cc', fallback: 'unknown')
commit_lib = static_library('commit', commit_cc, implicit_include_directories: false, cpp_args: app_root)
app_lib = static_library('app', app_sources, implicit_include_directories: false, cpp_args: app_args,
  link_with: commit_lib, dependencies: app_deps)
app_dep = declare_dependency(link_with: app_lib, compile_args: app_root, dependencies: app_deps)

if is_static
  link_map = meson.current_build_dir() / 'shoal.map'
  order = meson.project_source_root() / 'src/release/order.ld'  # Halves the resident memory; see test/bench/order.
  release_link_args = ['-Wl,-Map=' + link_map, '-Wl,-T,' + order]
  if host_machine.cpu_family() == 'x86_64' and cc.get_define('DT_RELR', prefix: '#include <elf.h>') != ''
    release_link_args += '-Wl,-z,pack-relative-relocs'  # 170 kB less to read at the start. Needs glibc 2.36.
  endif
  shoal_executable = executable('shoal-unstripped', '../main.cc', implicit_include_directories: false,
    link_args: release_link_args, link_depends: order, dependencies: app_dep)
  # The release is stripped. Its symbols are a file beside it, for crash reports and cores.
  objcopy = find_program(run_command(cpp.cmd_array(), '-print-prog-name=objcopy', check: true).stdout().strip())
  symbols = custom_target('shoal.debug', input: shoal_executable, output: 'shoal.debug',
    command: [objcopy, '--only-keep-debug', '--compress-debug-sections', '@INPUT@', '@OUTPUT@'])
  stripped = custom_target('shoal-stripped', input: [shoal_executable, symbols], output: 'shoal-stripped',
    command: [objcopy, '--strip-all', '--add-gnu-debuglink=@INPUT1@', '@INPUT0@', '@OUTPUT@'])
  # A copy, as an installed program is. Linux may cache objcopy's large writes in 2 MB pages, which count as resident.
  shoal = custom_target('shoal', input: stripped, output: 'shoal',
    command: ['cp', '--remove-destination', '@INPUT@', '@OUTPUT@'],
    install: true, install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x', install_tag: 'runtime')
else
  shoal_executable = executable('shoal', '../main.cc', implicit_include_directories: false, dependencies: app_dep,
    install: true)
  shoal = shoal_executable
endif

# What a static program holds of others comes with their notices; Debian knows them.
dpkg = find_program('dpkg-query', required: false)
if is_static and dpkg.found()
  custom_target('notices', output: 'LICENSE.third-party', depends: shoal, install: true, install_dir: doc_dir,
    command: [find_program('../../packaging/image/notices'), link_map, '@OUTPUT@', toml_notice])
endif
