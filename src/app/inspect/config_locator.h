// Finds and reads the configuration files that a running HAProxy has loaded.
//
// The file names come from haproxy.config_paths, or else from HAProxy's HAPROXY_CFGFILES variable and command line.
// Files that HAProxy names are read through /proc/PID, so that paths resolve as they did before HAProxy's `chroot`. If
// access is denied or the process is not visible, the same paths are tried in our own file system. Files not read
// through /proc are rejected if their backends contradict those that HAProxy reports.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "app/inspect/report_query.h"
#include "base/result.h"
#include "config/config.h"
#include "haproxy/config/config_reader.h"
#include "reactor/fs/file.h"

namespace shoal::app {

/// Holds file and directory names as HAProxy sees them, and the prefixes that this process needs to open them.
struct ConfigPaths {
  std::vector<std::string> names;
  std::string root{};  // This prefix is prepended to absolute names.
  // Relative names are resolved against this directory, or against our working directory if it is empty.
  std::string directory{};
  bool is_directory_certain = false;  // This is true if `directory` comes from /proc/PID/cwd rather than $PWD.

  [[nodiscard]] std::string path_of(const std::string& name) const;
  /// Returns `names`, with each directory replaced by the files that HAProxy loads from it.
  [[nodiscard]] Result<std::vector<std::string>> file_names() const;
};

struct ConfigFiles {
  std::vector<haproxy::ConfigFile> files;
  std::vector<reactor::FileMark> marks;  // Holds each file's metadata from just before the read, to detect later edits.

  /// Reads only regular files, and fails if they exceed 32 MiB in total.
  [[nodiscard]] static Result<ConfigFiles> read(const ConfigPaths& paths);
  /// Returns a short description, such as "a.cfg" or "a.cfg and 2 more".
  [[nodiscard]] std::string summary() const;
};

struct LocatedConfig {
  ConfigPaths paths;  // The next reload is expected to load these paths. Directories are not expanded.
  ConfigFiles loaded;
  // Holds only the environment variables that the files use, or all variables if shoal generates one of the files.
  haproxy::ConfigEnvironment environment;
  // Names a file that was modified after HAProxy started, and so may differ from the running configuration.
  std::string edited_file;
  // This is true if HAProxy may be in another container, where the same paths hold different files.
  bool is_guess = false;
  // If no files were found, this explains why. Otherwise it is empty, unless haproxy.config_paths was wrong and the
  // files were found another way. It then describes what is wrong with that setting.
  std::string problem;
  // This is true if `shoal doctor` could read the files but the sidecar could not.
  bool is_hidden_from_sidecar = false;

  [[nodiscard]] bool is_found() const { return !loaded.files.empty(); }
  [[nodiscard]] haproxy::Configuration parse() const { return haproxy::Configuration::read(loaded.files, environment); }
};

[[nodiscard]] LocatedConfig locate_config(const RunningHaproxy& running, const config::Haproxy& settings);
/// Reads the files named by haproxy.config_paths or haproxy.command, for use when HAProxy does not respond. If neither
/// is set, the result has no files and an empty `problem`.
[[nodiscard]] LocatedConfig locate_config(const config::Haproxy& settings);

}  // namespace shoal::app
