project('shoal', 'c', 'cpp',
  version: '2.0.0',
  license: 'MIT',
  meson_version: '>=1.0.0',
  default_options: ['cpp_std=c++20', 'c_std=c11', 'buildtype=debugoptimized', 'warning_level=3', 'b_pie=true',
    # Reading headers is most of what compiling a file costs, so the files of a target are compiled together. Their
    # file-local names must differ. test/tidy/lint compiles each file alone, which finds one that forgets an include.
    'unity=on', 'unity_size=20'])

fs = import('fs')
cc = meson.get_compiler('c')
cpp = meson.get_compiler('cpp')

add_project_arguments(cpp.get_supported_arguments(
  '-fno-exceptions', '-fno-rtti', '-Wswitch-enum', '-Wshadow', '-Wconversion', '-Wno-sign-conversion',
  '-Wno-missing-field-initializers'), language: 'cpp')
add_project_arguments('-D_GNU_SOURCE', language: ['c', 'cpp'])
# Where the sources and the build lie leaves no trace in the program. Meson names sources relative to the build.
sources_from_build = run_command('realpath', '--relative-to', meson.project_build_root(), meson.project_source_root(),
  check: true).stdout().strip()
local_folders = [meson.project_source_root(), meson.project_build_root(), sources_from_build,
  meson.project_build_root() / sources_from_build]
foreach folder : local_folders
  add_project_arguments('-ffile-prefix-map=' + folder + '=.', language: ['c', 'cpp'])
endforeach

if get_option('unity') != 'off'
  # gcc takes an included source file for a header.
  add_project_arguments(cpp.get_supported_arguments('-Wno-subobject-linkage'), language: 'cpp')
endif

is_static = get_option('static')
if is_static
  # The release: small, with symbols and line tables, whatever the buildtype says.
  release_args = ['-Os', '-g1', '-fPIE', '-ffunction-sections', '-fdata-sections']
  add_project_arguments(release_args, language: ['c', 'cpp'])
  # As -Os does by itself on amd64. The crash report reads the unwind tables.
  if host_machine.cpu_family() == 'aarch64'
    add_project_arguments('-fomit-frame-pointer', language: 'cpp')
  endif
  # A failed check of libstdc++ names file, line and condition, and the crash report has the stack. The whole
  # signature of each template's instance besides would be 100 kB of text.
  add_project_arguments('-D__PRETTY_FUNCTION__=__func__', language: 'cpp')
  add_project_link_arguments('-static-pie', '-Wl,--gc-sections', language: ['c', 'cpp'])
endif

# Every build is hardened: shoal parses network input, often as process 1. test/interop/cases/process/test_hardening.py checks the
# release. Fortify needs optimisation, and hides faults from the sanitizers.
protections = cpp.get_supported_arguments('-fstack-protector-strong', '-fstack-clash-protection',
  host_machine.cpu_family() == 'aarch64' ? '-mbranch-protection=standard' : '-fcf-protection=full')
hardening = ['-D_GLIBCXX_ASSERTIONS'] + protections
if (is_static or get_option('optimization') not in ['plain', '0']) and get_option('b_sanitize') == 'none'
  hardening += ['-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=3']
endif
add_project_arguments(hardening, language: ['c', 'cpp'])
add_project_link_arguments('-Wl,-z,relro,-z,now,-z,noexecstack', '-Wl,--build-id=sha1', language: ['c', 'cpp'])

# gcc optimises the release at link time (LTO), which makes it a tenth smaller. That link is slow, so the objects
# also hold ordinary code, and only an executable that has `lto_link_args` is optimised. Meson's b_lto would optimise
# every test. The C code takes no part, so that nothing is inlined across the files of Mbed TLS's constant-time code.
lto_link_args = []
without_lto = []
if is_static and cpp.get_id() == 'gcc'
  # gcc 12 completes a relative file name with the folder in which the object was compiled, and ccache shares objects
  # between folders. The line tables therefore name every file of the project as if it lay in /shoal. The last map that
  # matches applies, so the first two turn the relative names into absolute ones and keep the others.
  absolute_names = ['-fdebug-prefix-map==/shoal/', '-fdebug-prefix-map=/=/']
  foreach folder : local_folders
    absolute_names += '-fdebug-prefix-map=' + folder + '=/shoal'
  endforeach
  add_project_arguments('-flto', '-ffat-lto-objects', absolute_names, language: 'cpp')
  without_lto = ['-fno-lto']
  add_project_link_arguments(without_lto, language: 'cpp')
  # The link generates the code, so it needs the compiler's flags too. Its plain -flto cancels -fno-lto. With DWARF 5,
  # the addr2line of binutils 2.40 would call one source file of each partition `<artificial>`.
  lto_link_args = ['-flto', '-flto=auto', '-gdwarf-4'] + release_args + protections + absolute_names
  if get_option('werror')
    lto_link_args += ['-Werror=odr', '-Werror=lto-type-mismatch']
  endif
endif

# One include root a folder, each holding only that folder under its own name. A target sees the roots of the folders
# it was given as dependencies and no others, so that `#include "reactor/loop.h"` in a core does not compile.
# test/tidy holds the whole table of who may include whom and checks what slips through here.
include_roots = meson.project_build_root() / 'include-roots'
# Relative, as ccache would make it: the program is the same bytes with and without ccache.
include_roots_from_build = run_command('realpath', '--relative-to', meson.global_build_root(), include_roots,
  check: true).stdout().strip()
# The folders of src/, each after those that it includes.
folders = [
  'base',
  'share',
  'route',
  'haproxy',
  'config',
  'wire',
  'swim',
  'serf',
  'rpc',
  'announce',
  'sidecar',
  'task',
  'keeper',
  'etcd',
  'tls',
  'admin',
  'proxy',
  'certificates',
  'gossip',
  'trust',
  'doctor',
  'status',
  'cli',
  'change',
  'reactor',
  'app',
]
foreach folder : folders
  run_command('sh', '-c', 'mkdir -p "$1/$2" && ln -sfn "$3/src/$2" "$1/$2/$2"', 'sh',
    include_roots, folder, meson.project_source_root(), check: true)
  set_variable(folder + '_root', ['-I' + include_roots_from_build / folder])
endforeach
app_folders = ['common', 'gossip', 'control', 'etcd', 'worker', 'task', 'inspect', 'haproxy', 'proxy', 'sidecar', 'keeper',
  'cli', 'doctor', 'observer']
foreach folder : app_folders
  run_command('sh', '-c', 'mkdir -p "$1/app-$2/app" && ln -sfn "$3/src/app/$2" "$1/app-$2/app/$2"', 'sh',
    include_roots, folder, meson.project_source_root(), check: true)
  set_variable('app_' + folder + '_root', ['-I' + include_roots_from_build / 'app-' + folder])
endforeach

# Without doctest (Debian: doctest-dev) `auto` builds no tests, and no subproject's.
builds_tests = get_option('tests') == 'true'
if get_option('tests') == 'auto' and not meson.is_subproject()
  builds_tests = cpp.has_header('doctest/doctest.h')
endif
summary('tests', builds_tests ? 'built' : 'not built; they need doctest (Debian: doctest-dev) and -Dtests=true')

# Third-party libraries; each is handed to one folder only (src/README.md has the table).
uv = dependency(is_static ? 'libuv-static' : 'libuv', version: '>=1.44', static: is_static)
cares = dependency('libcares', version: '>=1.18', static: is_static)
nettle = dependency('nettle', version: '>=3.7', static: is_static)
crypt = cc.find_library('crypt', static: is_static, has_headers: 'crypt.h')
re2 = dependency('re2', static: is_static)
nghttp2 = dependency('libnghttp2', version: '>=1.52', static: is_static)
tls_option = get_option('tls')
mbedtls_source = tls_option.disabled() ? '' : get_option('mbedtls_source')
mbedtls_notice = []
if mbedtls_source == ''
  # Debian 12's mbedTLS has no .pc files.
  mbedtls = []
  foreach name : ['mbedtls', 'mbedx509', 'mbedcrypto']
    mbedtls += cc.find_library(name, required: tls_option, static: is_static, has_headers: 'mbedtls/ssl.h')
  endforeach
  has_tls = mbedtls[0].found() and mbedtls[1].found() and mbedtls[2].found()
else
  # The release's. Debian 13's own static library has no function sections, and would make the program 0.4 MB larger.
  if not fs.is_absolute(mbedtls_source) or not fs.is_file(mbedtls_source / 'debian/changelog')
    error('mbedtls_source has to be the absolute path of a directory that packaging/release/mbedtls has made')
  endif
  # Read, so that a new version configures the build again.
  summary('Mbed TLS', fs.read(mbedtls_source / 'debian/changelog').split()[1].strip('()'))
  mbedtls_headers = declare_dependency(include_directories: 'src/release', compile_args: [
    '-isystem' + mbedtls_source / 'include', '-ffile-prefix-map=' + mbedtls_source + '=mbedtls',
    '-fdebug-prefix-map=' + mbedtls_source + '=/shoal/mbedtls',  # Link-time optimisation needs an absolute name.
    '-DMBEDTLS_USER_CONFIG_FILE="mbedtls_options.h"'])
  mbedtls_files = run_command('sh', '-c', 'LC_ALL=C ls "$0"/library/*.c', mbedtls_source, check: true).stdout()
  mbedtls = [mbedtls_headers, declare_dependency(link_with: static_library('mbedtls', mbedtls_files.strip().split('\n'),
    implicit_include_directories: false, dependencies: mbedtls_headers, pic: false,
    override_options: ['unity=off', 'warning_level=1', 'werror=false']))]
  mbedtls_notice = mbedtls_source / 'debian/copyright'
  has_tls = true
endif
# Debian 13 has nanopb's headers in a folder of their own.
nanopb_folder = cc.has_header('nanopb/pb_encode.h') ? 'nanopb/' : ''
nanopb = declare_dependency(dependencies: cc.find_library('protobuf-nanopb',
  has_headers: [nanopb_folder + 'pb_encode.h', nanopb_folder + 'pb_decode.h'], static: true))
# Header-only: no .pc is needed, and Debian's would ask for the shared library.
toml_args = ['-DTOML_HEADER_ONLY=1', '-DTOML_EXCEPTIONS=0']
if cpp.has_header('toml++/toml.h')
  toml = declare_dependency(compile_args: toml_args)
  toml_notice = '/usr/include/toml++/toml.h'
else
  toml = declare_dependency(compile_args: toml_args,
    dependencies: subproject('tomlplusplus').get_variable('tomlplusplus_dep').partial_dependency(includes: true))
  toml_notice = meson.global_source_root() / 'subprojects/tomlplusplus-3.4.0/LICENSE'
endif

doc_dir = get_option('datadir') / 'doc' / 'shoal'
meson.add_dist_script('packaging/release/commit', '--stamp')
subdir('proto')
subdir('src')
subdir('packaging')
if builds_tests
  subdir('test')
endif
