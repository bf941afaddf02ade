# wire: the bytes of memberlist and serf. No state beyond a datagram or a stream, no time.
wire_sources = files('aead.cc', 'answers.cc', 'compress.cc', 'coordinate.cc', 'crc32.cc', 'filters.cc', 'hmac.cc',
  'keyring.cc', 'lzw.cc',
  'messages.cc', 'msgpack.cc', 'packet.cc', 'security.cc', 'serf_messages.cc', 'serf_state.cc', 'stream.cc', 'tags.cc')
wire_lib = static_library('wire', wire_sources, implicit_include_directories: false, cpp_args: wire_root, dependencies: [base_dep, nettle])
wire_dep = declare_dependency(link_with: wire_lib, compile_args: wire_root, dependencies: [base_dep])
