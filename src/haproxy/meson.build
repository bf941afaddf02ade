haproxy_sources = files(
  'faults.cc', 'server_id.cc', 'server_keywords.cc', 'server_options.cc', 'versions.cc', 'words.cc',
  'config/backend_settings.cc', 'config/config_condition.cc', 'config/config_reader.cc', 'config/config_source.cc',
  'config/config_edit.cc', 'config/config_origin.cc', 'config/config_template.cc', 'config/config_words.cc',
  'runtime/refusals.cc', 'runtime/reloader.cc', 'runtime/retired_process.cc', 'runtime/runtime_codec.cc',
  'runtime/runtime_session.cc', 'runtime/session_list.cc', 'runtime/session_outbox.cc', 'runtime/stat_counters.cc',
  'runtime/prompts.cc',
  'advice/config_advice.cc', 'advice/config_advice_hand_over.cc', 'advice/config_advice_hold.cc',
  'advice/config_advice_old_process.cc', 'advice/config_advice_options.cc', 'advice/config_advice_persistence.cc',
  'advice/config_advice_process.cc', 'advice/config_advice_retries.cc', 'advice/config_advice_routing.cc',
  'advice/config_advice_requests.cc', 'advice/config_advice_servers.cc',
  'advice/config_review.cc', 'advice/fix.cc', 'advice/hand_over_socket.cc',
  'advice/retry_guard.cc', 'advice/server_counts.cc', 'advice/shipped_rules.cc',
  'advice/added_lines.cc', 'advice/config_advice_connection_limits.cc', 'advice/config_advice_idle_clients.cc',
  'advice/config_advice_guards.cc', 'advice/last_try.cc', 'advice/shared_defaults.cc',
  'advice/client_needs.cc',
  'advice/cookie_routes.cc',
  'config/config_check.cc', 'config/reduced_options.cc', 'runtime/reply_texts.cc',
)
haproxy_lib = static_library('haproxy', haproxy_sources, implicit_include_directories: false, cpp_args: haproxy_root, dependencies: [base_dep])
haproxy_dep = declare_dependency(link_with: haproxy_lib, compile_args: haproxy_root, dependencies: [base_dep])
