# A target for each decoder of bytes that somebody else chose, and one for a whole node. As tests, they replay
# the seeds, what fuzzing once found, and damaged copies of both. Only test/fuzz/run searches, with libFuzzer.
python = find_program('python3')
fuzz_seeds = meson.current_build_dir() / 'seeds'
run_command(python, files('make_seeds.py'), meson.project_source_root(), fuzz_seeds, check: true)

fuzz_args = ['-I' + meson.current_source_dir(), '-I' + meson.project_source_root() / 'test',
  '-I' + meson.project_source_root() / 'test' / 'unit' / 'wire']
has_libfuzzer = get_option('cpp_args').contains('-fsanitize=fuzzer-no-link')

# Target: what it is linked with, and its dictionary.
fuzz_targets = {
  'announce': [announce_dep, ''],
  'command_line': [app_dep, 'settings'],
  'compound': [wire_dep, 'gossip'],
  'config_file': [haproxy_dep, 'haproxy'],
  'config_reader': [haproxy_dep, 'haproxy'],
  'coordinates': [serf_dep, ''],
  'environment_file': [config_dep, ''],
  'etcd_client': [etcd_dep, 'etcd'],
  'etcd_messages': [etcd_dep, 'etcd'],
  'haproxy': [haproxy_dep, 'haproxy'],
  'http': [admin_dep, 'http'],
  'keys': [serf_dep, 'gossip'],
  'lines': [task_dep, ''],
  'lzw': [wire_dep, ''],
  'messages': [wire_dep, 'gossip'],
  'msgpack': [wire_dep, 'gossip'],
  'node': [serf_dep, 'gossip'],
  'packet': [wire_dep, 'gossip'],
  'proxy_files': [[certificates_dep, tls_dep], 'proxy'],
  'regexp': [[serf_dep, re2], 'regexp'],
  'resolv_conf': [reactor_dep, ''],
  'routes': [announce_dep, 'route'],
  'rpc': [rpc_dep, 'rpc'],
  'rules': [announce_dep, ''],
  'serf_state': [wire_dep, 'gossip'],
  'settings': [[config_dep, haproxy_dep], 'settings'],
  'share': [[share_dep, admin_dep], ''],
  'snapshot': [serf_dep, ''],
  'stream': [wire_dep, 'gossip'],
  'tags': [serf_dep, 'gossip'],
  'tokens': [trust_dep, ''],
  'user_events': [serf_dep, ''],
  'values': [[config_dep, haproxy_dep], 'settings'],
}
if has_tls
  fuzz_targets += {'certificate': [tls_dep, '']}
endif

if not has_libfuzzer
  replay_main = static_library('replay-main', 'replay_main.cc', implicit_include_directories: false, cpp_args: fuzz_args)
endif
foreach target, what : fuzz_targets
  source = files(target + '_fuzz.cc')
  if has_libfuzzer
    executable('fuzz-' + target, source, implicit_include_directories: false, cpp_args: fuzz_args,
      link_args: '-fsanitize=fuzzer', dependencies: what[0])
    dictionary = what[1] == '' ? '' : fuzz_seeds / what[1] + '.dict'
    configure_file(input: 'dictionary.in', output: target + '.dictionary', configuration: {'dictionary': dictionary})
  else
    inputs = [fuzz_seeds / target]
    if fs.is_dir('findings' / target)
      inputs += meson.current_source_dir() / 'findings' / target
    endif
    replay = executable('replay-' + target, source, link_with: replay_main, implicit_include_directories: false,
      cpp_args: fuzz_args, dependencies: what[0])
    test('replay-' + target, replay, args: inputs, timeout: 60, suite: 'fuzz')
  endif
endforeach
