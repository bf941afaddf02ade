// SettingsFile holds the settings of a running shoal, and reloads them from the file on SIGHUP.
#pragma once

#include <functional>
#include <utility>

#include "base/log.h"
#include "config/load.h"

namespace shoal::config {

class SettingsFile {
 public:
  /// `load` rereads the flags, the environment and the file. Pass null if there is no file, since only a file can
  /// change.
  /// REQUIRES: `first` has no errors.
  SettingsFile(Loaded first, std::function<Loaded()> load) : in_force_(std::move(first)), load_(std::move(load)) {}

  /// The returned reference stays valid, but reread() may change the values behind it.
  [[nodiscard]] const Config& config() const { return in_force_.config; }
  [[nodiscard]] bool has_file() const { return load_ != nullptr; }

  /// Reloads the file and logs the outcome. Returns true if a changed value has taken effect, in which case the caller
  /// must rebuild whatever it derived from the settings. An invalid file changes nothing.
  [[nodiscard]] bool reread(Log& log);

 private:
  Loaded in_force_;
  std::function<Loaded()> load_;
};

}  // namespace shoal::config
