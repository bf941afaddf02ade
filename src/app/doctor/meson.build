# Builds `shoal doctor`, which finds configuration problems and prints a patch that fixes them.
app_doctor_sources = files('doctor.cc', 'doctor_config.cc', 'doctor_diff.cc', 'patch_check.cc', 'patch_inputs.cc',
  'unit_survey.cc')
app_doctor_deps = [app_common_dep, app_cli_dep, app_haproxy_dep, app_inspect_dep, admin_dep, haproxy_dep, doctor_dep,
  gossip_dep]
app_doctor_lib = static_library('app-doctor', app_doctor_sources, implicit_include_directories: false,
  cpp_args: app_doctor_root, dependencies: app_doctor_deps)
app_doctor_dep = declare_dependency(link_with: app_doctor_lib, compile_args: app_doctor_root,
  dependencies: app_doctor_deps)
