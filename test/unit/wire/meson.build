# wire: one doctest binary; each *_test.cc mirrors a file of src/wire/, and vectors_test.cc reads test/vectors.
unit_wire_sources = files('aead_test.cc', 'answers_test.cc', 'coordinate_test.cc', 'crc32_test.cc', 'filters_test.cc',
  'hmac_test.cc', 'keyring_test.cc', 'lzw_test.cc', 'messages_test.cc', 'msgpack_test.cc', 'packet_security_test.cc',
  'packet_test.cc', 'serf_messages_test.cc', 'serf_state_test.cc', 'stream_security_test.cc', 'stream_test.cc',
  'tags_test.cc', 'tolerance_test.cc', 'vectors_test.cc')
test('unit-wire', executable('unit-wire', unit_wire_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args,
  dependencies: wire_dep), timeout: 120, suite: 'unit')
