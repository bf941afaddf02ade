# admin: what is asked of a running shoal over its control socket and HTTP. Bytes in, bytes out: no socket, no time.
page_cc = custom_target('page.cc', input: ['embed_page.py', 'page.html'], output: 'page.cc',
  command: [find_program('python3'), '@INPUT0@', '@INPUT1@', '@OUTPUT@'])
admin_sources = files(
  'api.cc',
  'api_dispatcher.cc',
  'api_error.cc',
  'blockers.cc',
  'certificates.cc',
  'ecs_metadata.cc',
  'event_ring.cc',
  'exposition.cc',
  'findings.cc',
  'haproxies.cc',
  'health.cc',
  'http_client.cc',
  'http_head.cc',
  'http_request.cc',
  'local_story.cc',
  'maintenance.cc',
  'output_lines.cc',
  'released_text.cc',
  'renewal.cc',
  'route_list.cc',
  'servers.cc',
  'service_notify.cc',
  'shares.cc',
  'sidecar_report.cc',
  'states.cc',
  'status.cc',
  'tokens.cc',
)
admin_lib = static_library('admin', admin_sources, page_cc, implicit_include_directories: false, cpp_args: admin_root, dependencies: [base_dep])
admin_dep = declare_dependency(link_with: admin_lib, compile_args: admin_root, dependencies: [base_dep])
