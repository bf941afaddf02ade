# Builds the client code with which commands query and control a running shoal.
app_cli_sources = files(
  'certificates_driver.cc',
  'confirmation.cc',
  'deploy_driver.cc',
  'ejection_report.cc',
  'etcd_tasks.cc',
  'host_status.cc',
  'maintenance_driver.cc',
  'output.cc',
  'reload_driver.cc',
  'renew_driver.cc',
  'renew_targets.cc',
  'rollout_check.cc',
  'rollout_driver.cc',
  'routes_driver.cc',
  'service_view.cc',
  'share_driver.cc',
  'sidecar_reload.cc',
  'steer_driver.cc',
  'token_driver.cc',
  'url_driver.cc',
  'wait_driver.cc',
  'watch_driver.cc',
  'client/client.cc',
  'client/local_tasks.cc',
  'client/share_client.cc',
  'client/shoal_choice.cc',
  'client/system_host.cc',
)
app_cli_deps = [app_common_dep, app_control_dep, admin_dep, cli_dep]
app_cli_lib = static_library('app-cli', app_cli_sources, implicit_include_directories: false,
  cpp_args: app_cli_root + version_args, dependencies: app_cli_deps)
app_cli_dep = declare_dependency(link_with: app_cli_lib, compile_args: app_cli_root, dependencies: app_cli_deps)
