# base: one doctest binary; each *_test.cc mirrors a file of src/base/.
unit_base_sources = files('backoff_test.cc', 'base64_test.cc', 'bytes_test.cc', 'containers_test.cc', 'endpoint_test.cc',
  'hash_chains_test.cc', 'http_status_test.cc', 'index_set_test.cc', 'joined_test.cc', 'json_test.cc',
  'edited_text_test.cc', 'lazy_array_test.cc',
  'log_test.cc', 'result_test.cc', 'rng_test.cc', 'safe_text_test.cc', 'saved_text_test.cc', 'text_store_test.cc')
test('unit-base', executable('unit-base', unit_base_sources, link_with: doctest_main, implicit_include_directories: false,
  cpp_args: doctest_args, dependencies: base_dep), timeout: 120, suite: 'unit')
