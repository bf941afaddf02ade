swim_sources = files('broadcast_queue.cc', 'core.cc', 'lifeguard.cc', 'members.cc', 'observer.cc', 'probe.cc', 'profile.cc',
  'streams.cc', 'suspects.cc', 'update_rules.cc')
swim_lib = static_library('swim', swim_sources, implicit_include_directories: false, cpp_args: swim_root,
  dependencies: [base_dep, wire_dep])
swim_dep = declare_dependency(link_with: swim_lib, compile_args: swim_root, dependencies: [base_dep, wire_dep])
