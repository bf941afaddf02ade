base_lib = static_library('base', 'base64.cc', 'check.cc', 'containers.cc', 'endpoint.cc', 'http_status.cc', 'json.cc', 'log.cc', 'pages.cc',
  'duration.cc', 'edited_text.cc', 'safe_text.cc', 'token_text.cc', 'saved_text.cc', 'text_store.cc', implicit_include_directories: false, cpp_args: base_root,
  dependencies: nettle)
base_dep = declare_dependency(link_with: base_lib, compile_args: base_root)
