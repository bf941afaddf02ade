# app: connects the cores to sockets, files and processes. One folder, and one library, for each thing that it wires.
version_args = ['-DSHOAL_VERSION="' + meson.project_version() + '"']
app_deps = []
foreach folder : app_folders
  subdir(folder)
  app_deps += get_variable('app_' + folder + '_dep')
endforeach

# A library of its own, so that a new commit compiles one line.
commit_cc = vcs_tag(command: [meson.project_source_root() / 'packaging/release/commit'], input: 'commit.cc.in',
  output: 'commit.cc', fallback: 'unknown')
commit_lib = static_library('commit', commit_cc, implicit_include_directories: false, cpp_args: app_root)
app_sources = files('build_info.cc', 'command_context.cc', 'command_settings.cc', 'command_table.cc', 'commands.cc',
  'role_start.cc', 'started_shoal.cc', 'unit_definition.cc', 'unit_environment.cc', 'unit_steps.cc')
app_lib = static_library('app', app_sources, implicit_include_directories: false, cpp_args: app_root + version_args,
  link_with: commit_lib, dependencies: app_deps)
app_dep = declare_dependency(link_with: app_lib, compile_args: app_root, dependencies: app_deps)

if is_static
  link_map = meson.current_build_dir() / 'shoal.map'
  release_link_args = lto_link_args + ['-Wl,-Map=' + link_map]
  # The link order halves the resident memory. mold cannot read such a script.
  order = files('link_order.ld')
  if cpp.get_linker_id() in ['ld.bfd', 'ld.lld']
    release_link_args += '-Wl,-T,' + meson.current_source_dir() / 'link_order.ld'
  endif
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
    command: [find_program('../../packaging/image/notices'), link_map, '@OUTPUT@', toml_notice, mbedtls_notice])
endif
