# haproxy: one doctest binary; each *_test.cc mirrors a file of src/haproxy/.
unit_haproxy_sources = files('config_advice_test.cc', 'config_reader_test.cc', 'config_source_test.cc', 'config_template_test.cc', 'faults_test.cc', 'refusals_test.cc', 'reloader_test.cc', 'retired_process_test.cc', 'runtime_codec_test.cc', 'runtime_session_test.cc', 'server_id_test.cc', 'server_keywords_test.cc', 'server_options_test.cc',
  'advice_messages_test.cc', 'config_origin_test.cc', 'stat_counters_test.cc', 'versions_test.cc',
  'config_check_test.cc', 'reduced_options_test.cc', 'reply_texts_test.cc')
if unit_haproxy_sources.length() > 0
  test('unit-haproxy', executable('unit-haproxy', unit_haproxy_sources, link_with: doctest_main, implicit_include_directories: false,
    cpp_args: doctest_args,
    dependencies: haproxy_dep), timeout: 120, suite: 'unit')
endif
