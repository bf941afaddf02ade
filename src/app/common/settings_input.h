// SettingsInput reads the settings file named by -c, at startup and on each reload. It also passes the settings from a
// supervising shoal process to the sidecar that it spawns.
//
// Loading empty settings by accident is dangerous, because without a gossip key anyone can join the cluster. A pipe is
// therefore never read a second time, when it would be empty. A file that becomes empty is rejected as half written.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "config/load.h"
#include "reactor/fd.h"

namespace shoal::app {

class SettingsInput {
 public:
  /// Runs in the spawned sidecar, and consumes the argument that the parent's hand_over() added, if any.
  void take_over(std::vector<std::string>& arguments);

  /// Reads the file `sources.file_name`, if set, and loads the settings from all sources. Only the first call waits for
  /// a pipe's writer.
  [[nodiscard]] config::Loaded load(config::Sources sources);

  /// Makes even the first load() reject a pipe, whose text is meant for another process.
  void refuse_pipes() { is_first_ = false; }

  /// Runs in the parent after load(), and adds an argument if the sidecar must read a copy of the settings or accept an
  /// empty file. If the returned descriptor is open, it holds that copy, and the caller must pass it to the sidecar as
  /// descriptor 3.
  [[nodiscard]] Result<reactor::OwnedFd> hand_over(std::vector<std::string>& arguments) const;

 private:
  [[nodiscard]] Result<std::string> read(const std::string& path);

  reactor::OwnedFd from_parent_;
  std::string copy_;  // This keeps the file's text if the sidecar cannot read the path itself, as with a pipe.
  bool is_first_ = true;
  bool is_stream_ = false;
  bool had_settings_ = false;
  bool needs_copy_ = false;
};

}  // namespace shoal::app
