# What an installed shoal consists of besides the program. The man pages and the completion are made by
# packaging/generate and stand in the repository: a cross build cannot run the program.
foreach line : fs.read('files').strip().split('\n')
  words = line.split()
  if line.startswith('#')
    continue
  endif
  folder = words[1].replace('share/man', get_option('mandir')).replace('share/', get_option('datadir') + '/')
  if fs.is_dir(words[0])
    install_subdir(words[0], install_dir: folder)
  else
    install_data(words[0], install_dir: folder, rename: words.get(2, fs.name(words[0])))
  endif
endforeach
meson.add_install_script('links', doc_dir)
meson.override_find_program('shoal', shoal_executable)  # For projects that have this one as a subproject.
# They start the program that is installed with them.
foreach unit : ['shoal-proxy.service', 'shoal-proxy-cleanup.service', 'shoal-sidecar.service', 'shoal-task@.service']
  configure_file(input: 'systemd' / unit, output: unit, capture: true,
    command: ['sed', 's|/usr/bin/shoal|' + get_option('prefix') / get_option('bindir') / 'shoal|', '@INPUT@'],
    install: true, install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')
endforeach
