haproxy_sources = files('config_advice.cc', 'config_template.cc', 'faults.cc', 'refusals.cc', 'reloader.cc', 'retired_process.cc', 'retry_guard.cc', 'runtime_codec.cc', 'runtime_session.cc', 'server_id.cc', 'server_keywords.cc', 'server_options.cc', 'session_outbox.cc', 'versions.cc')
haproxy_lib = static_library('haproxy', haproxy_sources, implicit_include_directories: false, cpp_args: haproxy_root, dependencies: [base_dep])
haproxy_dep = declare_dependency(link_with: haproxy_lib, compile_args: haproxy_root, dependencies: [base_dep])
