# Installs a server, its shoal.toml and shoal. Both programs are static, because a distroless image has no libraries.
# shoal compiles several times faster with the options for unity builds, which a subproject cannot set for itself.
project('hello', 'c', default_options: ['buildtype=release', 'unity=on', 'unity_size=20'])

subproject('shoal', default_options: ['static=true'])
executable('server', 'server.c', link_args: '-static', install: true, install_dir: '/app')
install_data('shoal.toml', install_dir: '/app')
