# app: puts the capabilities together. Compiled into the program only.
app_sources = files('announcements.cc', 'commands.cc', 'config_writer.cc', 'control_client.cc', 'control_exchange.cc', 'control_server.cc', 'control_socket.cc', 'doctor.cc', 'control_text.cc',
  'event_text.cc', 'etcd_files.cc', 'etcd_keys.cc', 'etcd_link.cc', 'etcd_pulse.cc', 'etcd_registrar.cc', 'etcd_source.cc', 'etcd_tls.cc', 'gossip_address.cc', 'gossip_alone.cc', 'gossip_control.cc',
  'gossip_driver.cc', 'gossip_keys.cc', 'gossip_lifelines.cc', 'gossip_news.cc', 'gossip_sockets.cc', 'gossip_troubles.cc', 'held_lifelines.cc', 'haproxy_look.cc', 'haproxy_reload.cc', 'http_server.cc', 'look_commands.cc', 'member_status.cc', 'metrics.cc', 'operator_join.cc',
  'own_address.cc', 'pool_file.cc', 'proxy_process.cc', 'quiet_port.cc', 'ready_probe.cc', 'reload_hints.cc', 'rpc_commands.cc', 'rpc_server.cc', 'runtime_streams.cc',
  'server_list.cc', 'server_queries.cc', 'settings_file.cc', 'settings_input.cc', 'service_manager.cc', 'service_socket.cc', 'short_command.cc', 'sidecar_app.cc', 'sidecar_findings.cc', 'sidecar_log.cc', 'sidecar_metrics.cc', 'sidecar_options.cc', 'sidecar_view.cc',
  'sidecar_words.cc', 'snapshot_file.cc', 'status_desk.cc', 'status_text.cc', 'steering.cc', 'supervised_app.cc', 'supervisor_log.cc', 'task_app.cc',
  'task_names.cc', 'task_services.cc', 'task_view.cc', 'worker_advice.cc', 'worker_notify.cc', 'worker_output.cc', 'worker_probe.cc', 'worker_processes.cc', 'worker_requests.cc', 'worker_watch.cc')
app_deps = [base_dep, config_dep, wire_dep, swim_dep, serf_dep, rpc_dep, announce_dep, haproxy_dep, sidecar_dep, task_dep, keeper_dep, etcd_dep, tls_dep, admin_dep, reactor_dep]
app_args = app_root + ['-DSHOAL_VERSION="' + meson.project_version() + '"']
# With sanitizers the compiler takes half the time when it reads what these files share once for many of them. It does
# not see an unused constant then, so gcc looks for those.
app_args += cpp.get_supported_arguments('-Wunused-const-variable=1')
together = get_option('b_sanitize') == 'none' ? [] : ['unity=on', 'unity_size=14']
link_map = meson.current_build_dir() / 'shoal.map'
# The release leaves out what its libraries would bring along in vain.
release_objects = []
release_link_args = []
release_scripts = []
if is_static
  release_objects = static_library('release', '../release/exceptions.cc', '../release/unused.c',
    implicit_include_directories: false).extract_all_objects(recursive: false)
  release_link_args = ['-Wl,-Map=' + link_map]
  release_scripts = files('../release/order.ld', '../release/no_unwinding.ld')
  foreach script : release_scripts
    release_link_args += '-Wl,-T,' + meson.project_source_root() / 'src/release' / fs.name(script)
  endforeach
endif
shoal = executable('shoal', app_sources, '../main.cc', implicit_include_directories: false, cpp_pch: standard_headers, cpp_args: app_args,
  override_options: together,
  objects: release_objects, link_args: release_link_args,
  link_depends: release_scripts, dependencies: app_deps, install: true)

# What a static program holds of others comes with their notices; Debian knows them.
dpkg = find_program('dpkg-query', required: false)
if is_static and dpkg.found()
  custom_target('notices', output: 'LICENSE.third-party', depends: shoal, install: true, install_dir: doc_dir,
    command: [find_program('../../packaging/image/notices'), link_map, '@OUTPUT@', toml_notice])
endif
