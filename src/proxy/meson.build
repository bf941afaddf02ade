# proxy: the decisions of `shoal proxy`: its haproxy.cfg, which certificates it serves, when it orders one.
proxy_sources = files('acme.cc', 'backend_tables.cc', 'certificate.cc', 'certificate_intake.cc', 'certificate_list.cc', 'order_book.cc',
  'proxy_config.cc')
proxy_lib = static_library('proxy', proxy_sources, implicit_include_directories: false, cpp_args: proxy_root,
  dependencies: [admin_dep, base_dep, config_dep, haproxy_dep, route_dep, tls_dep])
proxy_dep = declare_dependency(link_with: proxy_lib, compile_args: proxy_root,
  dependencies: [admin_dep, base_dep, config_dep, route_dep])
