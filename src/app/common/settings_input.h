// Where the text behind -c comes from: at the start, at a reload, and in a supervised sidecar.
//
// Without its settings a node admits everybody. So a pipe is never read twice, and a file that has had settings and
// now has none counts as half written.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "config/load.h"
#include "reactor/fd.h"

namespace shoal::app {

class SettingsInput {
 public:
  /// In a supervised sidecar: takes out of its arguments what `hand_over` has put there.
  void take_over(std::vector<std::string>& arguments);

  /// Reads `sources.file_name`, if there is one, and loads all sources. Only the first call can block.
  [[nodiscard]] config::Loaded load(config::Sources sources);

  /// In the parent, after `load`: prepares the sidecar's arguments. A descriptor that is open becomes its number 3.
  [[nodiscard]] Result<reactor::OwnedFd> hand_over(std::vector<std::string>& arguments) const;

 private:
  [[nodiscard]] Result<std::string> read(const std::string& path);

  reactor::OwnedFd from_parent_;
  std::string copy_;  // For a sidecar that cannot read the path itself.
  bool is_first_ = true;
  bool is_stream_ = false;
  bool had_settings_ = false;
  bool needs_copy_ = false;
};

}  // namespace shoal::app
