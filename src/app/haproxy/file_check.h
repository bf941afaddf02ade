// Runs `haproxy -c` on the staged file, together with the other files that HAProxy loads beside haproxy.config_file.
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

  /// What a running HAProxy loads. True if that includes haproxy.config_file and changes the check.
  [[nodiscard]] bool on_config_read(const LocatedConfig& config);
  /// `done` is called once, never inside this call. REQUIRES: no check is under way.
  void start(const std::string& staged, reactor::Subprocess::Done done);
  void stop() { command_.stop(); }

  /// Why the check of `staged` has not passed, with the template's lines.
  [[nodiscard]] std::string reason_of(const reactor::ProcessResult& answer, const std::string& staged,
                                      const haproxy::RenderedConfig& rendered) const;
  /// All of HAProxy's configuration, with `text` for haproxy.config_file.
  [[nodiscard]] haproxy::Configuration configuration_with(const std::string& text) const;

 private:
  /// Files in HAProxy's order, by paths that are good here.
  struct FileSet {
    std::vector<std::string> paths;
    std::size_t written = 0;  // Which of them is haproxy.config_file.
    std::string directory;    // HAProxy's working directory; empty: ours.
  };
  /// No paths if haproxy.config_file is not among them.
  [[nodiscard]] FileSet file_set_of(const ConfigPaths& paths) const;
  [[nodiscard]] FileSet own_command_files() const;
  [[nodiscard]] FileSet known_files() const;
  /// HAProxy would load haproxy.template beside the file that is made from it.
  [[nodiscard]] bool loads_template() const;
  [[nodiscard]] bool is_trusted(const FileSet& files) const;
  void run(const FileSet& files, const std::string& written, reactor::Subprocess::Done done);
  void check_together(const FileSet& files);
  void check_alone();
  void finish(const reactor::ProcessResult& answer) { std::exchange(done_, nullptr)(answer); }

  const config::Haproxy& settings_;
  reactor::Subprocess command_;
  ConfigPaths running_;             // Of the HAProxy that was last seen to load the file.
  bool is_known_unloaded_ = false;  // The last HAProxy whose files are known here does not load it.
  haproxy::ConfigEnvironment environment_{.version = {}, .variables = {}, .is_known = false};
  std::string staged_;
  reactor::Subprocess::Done done_;
};

}  // namespace shoal::app
