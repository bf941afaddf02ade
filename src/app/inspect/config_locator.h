// Finds and reads the files that a running HAProxy has loaded.
//
// Their names come from haproxy.config_paths, or else from the process: HAPROXY_CFGFILES and its command line. They
// are read through /proc, as HAProxy saw them before its `chroot`. Where that is not allowed, or the process cannot be
// seen, files of the same names here are used, but only if they have the backends that HAProxy has.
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

/// Files and directories as HAProxy names them, and how they are reached from here.
struct ConfigPaths {
  std::vector<std::string> names;
  std::string root{};                 // In front of an absolute name.
  std::string directory{};            // Where a relative name starts; empty: our own working directory.
  bool is_directory_certain = false;  // The kernel says so, not $PWD.

  [[nodiscard]] std::string path_of(const std::string& name) const;
  /// With each directory replaced by the files that HAProxy loads from it.
  [[nodiscard]] Result<std::vector<std::string>> file_names() const;
};

struct ConfigFiles {
  std::vector<haproxy::ConfigFile> files;
  std::vector<reactor::FileMark> marks;  // Of each, from before it was read.

  /// Only regular files, and no more than 32 MiB in all.
  [[nodiscard]] static Result<ConfigFiles> read(const ConfigPaths& paths);
  /// "a.cfg", or "a.cfg and 2 more"
  [[nodiscard]] std::string summary() const;
};

struct LocatedConfig {
  ConfigPaths paths;  // What the next reload will load, as far as that is known: with its directories.
  ConfigFiles loaded;
  haproxy::ConfigEnvironment environment;  // Of the variables only those that the files name, unless shoal writes one.
  std::string edited_file;                 // One that is younger than the process: HAProxy may run something else.
  bool is_guess = false;                   // HAProxy may be in another container, with other files of these names.
  std::string problem;                     // Why nothing was found; or else why haproxy.config_paths was not used.
  bool is_hidden_from_sidecar = false;     // Only `shoal doctor` has read it.

  [[nodiscard]] bool is_found() const { return !loaded.files.empty(); }
  [[nodiscard]] haproxy::Configuration parse() const { return haproxy::Configuration::read(loaded.files, environment); }
};

[[nodiscard]] LocatedConfig locate_config(const RunningHaproxy& running, const config::Haproxy& settings);
/// For a HAProxy that does not answer: what haproxy.config_paths or haproxy.command name. Without either, nothing is
/// found and there is no problem.
[[nodiscard]] LocatedConfig locate_config(const config::Haproxy& settings);

}  // namespace shoal::app
