doctest_args = ['-DDOCTEST_CONFIG_NO_EXCEPTIONS_BUT_WITH_ALL_ASSERTS', '-I' + meson.current_source_dir()]
if is_static
  doctest_args += ['-g0'] + without_lto
endif
# doctest has no .pc in Debian; the header is all that is needed.
if not cpp.has_header('doctest/doctest.h')
  subproject('doctest')
  doctest_args += '-I' + meson.project_source_root() / 'subprojects/doctest-2.5.0'
endif
subdir('unit')
subdir('sim')
subdir('fuzz')
subdir('bench')
# The program with an operator new that writes down each call, for interop/cases/process/test_idle.py.
executable('shoal-counted', '../src/main.cc', 'support/allocation_log.cc', implicit_include_directories: false,
  dependencies: app_dep)
if fs.exists('tidy/meson.build')
  subdir('tidy')
endif
# 'tidy/own_declarations.cc' is for clang-tidy: test/tidy/lint compiles it.
test('install', find_program('/usr/bin/python3', 'python3'), args: [files('package/install_test.py'), meson.project_build_root()],
  depends: shoal, suite: 'tidy', timeout: 60)
test('gate', find_program('/usr/bin/python3', 'python3'), args: ['-B', files('tidy/gate_test.py')], suite: 'tidy', timeout: 120)
test('ci', find_program('/usr/bin/python3', 'python3'), args: ['-B', files('tidy/ci_test.py')], suite: 'tidy', timeout: 120)
