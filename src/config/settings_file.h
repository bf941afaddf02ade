// The settings that a running shoal has, and its file, which SIGHUP reads anew.
#pragma once

#include <functional>
#include <utility>

#include "base/log.h"
#include "config/load.h"

namespace shoal::app {

class SettingsFile {
 public:
  /// `load` reads all sources again; null where there is no file, for nothing else can change. REQUIRES: `first` has no
  /// errors.
  SettingsFile(config::Loaded first, std::function<config::Loaded()> load)
      : in_force_(std::move(first)), load_(std::move(load)) {}

  /// Where it is, its values may change with `reread`.
  [[nodiscard]] const config::Config& config() const { return in_force_.config; }
  [[nodiscard]] bool has_file() const { return load_ != nullptr; }

  /// True: some values have changed, and whoever has made something of them has to do so again. A file with an error
  /// changes nothing. Says in the log what became of it.
  [[nodiscard]] bool reread(Log& log);

 private:
  config::Loaded in_force_;
  std::function<config::Loaded()> load_;
};

}  // namespace shoal::app
