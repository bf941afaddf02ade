keeper_sources = files('keeper.cc', 'note_log.cc', 'routine_lines.cc', 'stop_report.cc')
keeper_lib = static_library('keeper', keeper_sources, implicit_include_directories: false, cpp_args: keeper_root, dependencies: [base_dep])
keeper_dep = declare_dependency(link_with: keeper_lib, compile_args: keeper_root, dependencies: [base_dep])
