# Without optimisation: it is half of the compiler's time, with sanitizers more, and these run for seconds.
all_doctest_args = doctest_args
doctest_args += ['-O0', '-Wp,-U_FORTIFY_SOURCE']
source_path = static_library('source-path', '../support/source_path.cc', implicit_include_directories: false,
  cpp_args: doctest_args + ['-DSHOAL_SOURCE_ROOT="' + meson.project_source_root() + '"'])
# doctest's implementation, once for all.
doctest_main = static_library('doctest-main', 'main.cc', implicit_include_directories: false, cpp_args: doctest_args,
  link_with: source_path)
foreach folder : folders
  subdir(folder)
endforeach
doctest_args = all_doctest_args
