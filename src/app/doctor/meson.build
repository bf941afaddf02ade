# `shoal doctor`: its findings, and the patch that fixes them.
hold_script_cc = custom_target('hold_script.cc', input: '../../../packaging/hold.lua', output: 'hold_script.cc',
  capture: true, command: ['sh', '-c', 'echo "$1" && printf %s "$2" && cat "$0" && echo "$3"', '@INPUT@',
    '#include "app/doctor/patch_plan.h"', 'std::string_view shoal::app::hold_script_text() { return R"lua(', ')lua"; }'])
app_doctor_sources = files('doctor.cc', 'doctor_config.cc', 'doctor_diff.cc', 'haproxy_program.cc', 'patch_inputs.cc',
  'patch_plan.cc')
app_doctor_deps = [app_common_dep, app_cli_dep, app_haproxy_dep, app_inspect_dep, admin_dep, haproxy_dep]
app_doctor_lib = static_library('app-doctor', app_doctor_sources, hold_script_cc, implicit_include_directories: false,
  cpp_args: app_doctor_root, dependencies: app_doctor_deps)
app_doctor_dep = declare_dependency(link_with: app_doctor_lib, compile_args: app_doctor_root,
  dependencies: app_doctor_deps)
