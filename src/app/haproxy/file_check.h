// FileCheck validates a staged (not yet installed) version of haproxy.config_file with `haproxy -c`, together with any
// other configuration files that HAProxy loads.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "app/inspect/config_locator.h"
#include "config/config.h"
#include "haproxy/config/config_reader.h"
#include "haproxy/config/config_template.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

class FileCheck {
 public:
  static constexpr std::size_t kFileSizeMax = std::size_t{16} << 20;

  FileCheck(reactor::Loop& loop, const config::Haproxy& settings) : settings_(settings), command_(loop) {}

  /// Records which files a running HAProxy loads. Returns true if they include haproxy.config_file and their paths
  /// differ from the paths recorded before.
  [[nodiscard]] bool on_config_read(const LocatedConfig& config);
  /// Checks the file at the path `staged`, and calls `done` once, asynchronously.
  /// REQUIRES: no check is running.
  void start(const std::string& staged, reactor::Subprocess::Done done);
  void stop() { command_.stop(); }

  /// Returns why the check of `staged` failed. Line numbers refer to the template from which that file was generated.
  [[nodiscard]] std::string reason_of(const reactor::ProcessResult& answer, const std::string& staged,
                                      const haproxy::RenderedConfig& rendered) const;
  /// Parses all of HAProxy's configuration files, using `text` as the content of haproxy.config_file.
  [[nodiscard]] haproxy::Configuration configuration_with(const std::string& text) const;

 private:
  /// Lists configuration files in HAProxy's load order, with paths that this process can open.
  struct FileSet {
    std::vector<std::string> paths;
    std::size_t written = 0;  // This is the index of haproxy.config_file in `paths`.
    std::string directory;    // This is HAProxy's working directory. If it is empty, the check runs in ours.
  };
  /// Expands `paths` into a list of files. The result is empty unless it includes haproxy.config_file.
  [[nodiscard]] FileSet file_set_of(const ConfigPaths& paths) const;
  [[nodiscard]] FileSet own_command_files() const;
  [[nodiscard]] FileSet known_files() const;
  /// Returns true if HAProxy would mistakenly load haproxy.template as well as the file generated from it.
  [[nodiscard]] bool loads_template() const;
  [[nodiscard]] bool is_trusted(const FileSet& files) const;
  void run(const FileSet& files, const std::string& written, reactor::Subprocess::Done done);
  void check_together(const FileSet& files);
  void check_alone();
  void finish(const reactor::ProcessResult& answer) { std::exchange(done_, nullptr)(answer); }

  const config::Haproxy& settings_;
  reactor::Subprocess command_;
  ConfigPaths running_;  // These are the paths of the last HAProxy that was seen to load haproxy.config_file.
  // This is true if the most recently inspected HAProxy does not load haproxy.config_file.
  bool is_known_unloaded_ = false;
  haproxy::ConfigEnvironment environment_{.version = {}, .variables = {}, .is_known = false};
  std::string staged_;
  reactor::Subprocess::Done done_;
};

}  // namespace shoal::app
