# Builds one doctest binary for src/doctor/. Each NAME_test.cc tests the source file of the same name.
unit_doctor_sources = files(
  'config_findings_test.cc',
  'hold_script_test.cc',
  'patch_plan_test.cc',
  'shared_secrets_test.cc',
  'unit_findings_test.cc',
)
test('unit-doctor', executable('unit-doctor', unit_doctor_sources, link_with: doctest_main,
  implicit_include_directories: false, cpp_args: doctest_args, dependencies: doctor_dep), timeout: 120, suite: 'unit')
