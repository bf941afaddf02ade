// SettingsFile holds the settings of a running shoal, and reloads them from the file on SIGHUP.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "config/load.h"

namespace shoal::config {

class SettingsFile {
 public:
  /// OfWorker holds worker.dir and worker.env, which are the worker's only settings that a reload can change.
  struct OfWorker {
    std::string dir;
    std::vector<std::string> env;
    std::vector<Given> values;

    /// Returns the keys of the settings that differ, separated by commas.
    [[nodiscard]] std::string keys_unlike(const OfWorker& other) const;
  };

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
  /// Returns why the last reread() could not use the file, or an empty string.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }
  /// Returns the keys of the changed settings that the last reread() has left for a restart, separated by commas.
  [[nodiscard]] const std::string& waiting() const { return waiting_; }

  [[nodiscard]] OfWorker of_worker() const;
  /// Puts earlier values in force again. The next reread() takes those of the file for changes.
  void put_back(const OfWorker& earlier);

 private:
  Loaded in_force_;
  std::function<Loaded()> load_;
  std::string refusal_;
  std::string waiting_;
};

}  // namespace shoal::config
