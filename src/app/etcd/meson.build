# Builds the connection to etcd, with its credentials and TLS, and the code that queries sidecars through etcd.
app_etcd_sources = files('etcd_files.cc', 'etcd_link.cc', 'etcd_rule_store.cc', 'etcd_tls.cc')
app_etcd_deps = [app_common_dep, app_control_dep, etcd_dep, tls_dep, admin_dep]
app_etcd_lib = static_library('app-etcd', app_etcd_sources, implicit_include_directories: false,
  cpp_args: app_etcd_root + version_args, dependencies: app_etcd_deps)
app_etcd_dep = declare_dependency(link_with: app_etcd_lib, compile_args: app_etcd_root, dependencies: app_etcd_deps)
