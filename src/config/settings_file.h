// The settings that a running shoal has, and its file, which SIGHUP reads anew.
#pragma once

#include <functional>
#include <utility>

#include "base/log.h"
#include "config/load.h"

namespace shoal::config {

class SettingsFile {
 public:
  /// `load` reads all sources again; null where there is no file, for nothing else can change. REQUIRES: `first` has no
  /// errors.
  SettingsFile(Loaded first, std::function<Loaded()> load) : in_force_(std::move(first)), load_(std::move(load)) {}

  /// Where it is, its values may change with `reread`.
  [[nodiscard]] const Config& config() const { return in_force_.config; }
  [[nodiscard]] bool has_file() const { return load_ != nullptr; }

  /// True: some values have changed, and whoever has made something of them has to do so again. A file with an error
  /// changes nothing. Says in the log what became of it.
  [[nodiscard]] bool reread(Log& log);

 private:
  Loaded in_force_;
  std::function<Loaded()> load_;
};

}  // namespace shoal::config
