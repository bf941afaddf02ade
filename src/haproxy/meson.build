haproxy_sources = files('backend_settings.cc', 'config_advice.cc', 'config_advice_hand_over.cc',
  'config_advice_hold.cc', 'config_advice_retries.cc', 'config_advice_routing.cc', 'config_advice_servers.cc',
  'config_condition.cc', 'config_reader.cc', 'config_review.cc', 'config_source.cc', 'config_template.cc',
  'config_words.cc', 'faults.cc', 'refusals.cc', 'reloader.cc', 'retired_process.cc', 'retry_guard.cc',
  'runtime_codec.cc', 'runtime_session.cc', 'server_id.cc', 'server_keywords.cc', 'server_options.cc', 'stat_counters.cc',
  'session_outbox.cc', 'versions.cc', 'words.cc')
haproxy_lib = static_library('haproxy', haproxy_sources, implicit_include_directories: false, cpp_args: haproxy_root, dependencies: [base_dep])
haproxy_dep = declare_dependency(link_with: haproxy_lib, compile_args: haproxy_root, dependencies: [base_dep])
