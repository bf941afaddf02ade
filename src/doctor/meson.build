# Builds the doctor library, which finds problems in HAProxy's configuration and generates a patch that fixes them.
doctor_sources = files(
  'config_findings.cc',
  'hold_script.cc',
  'host_findings.cc',
  'patch_plan.cc',
  'shared_secrets.cc',
  'unit_findings.cc',
)
doctor_deps = [base_dep, config_dep, haproxy_dep, admin_dep]
doctor_lib = static_library('doctor', doctor_sources, implicit_include_directories: false, cpp_args: doctor_root,
  dependencies: doctor_deps)
doctor_dep = declare_dependency(link_with: doctor_lib, compile_args: doctor_root, dependencies: doctor_deps)
