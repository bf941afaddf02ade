// WorkerSettings undoes a reload's changes to worker.dir and worker.env if the worker (the user's server) that was
// started with them is rejected. A later restart of the worker then uses the settings of the last good one. It also
// remembers the failure for `shoal status` and `shoal doctor`.
#pragma once

#include <cstdint>
#include <string>

#include "base/log.h"
#include "config/settings_file.h"

namespace shoal::app {

class WorkerSettings {
 public:
  WorkerSettings(config::SettingsFile& file, Log& log) : file_(file), log_(log), good_(file.of_worker()) {}

  /// Call this after the settings were reread. `renews` is true if a new worker will be started with them.
  void on_reread(bool renews) { is_awaited_ = is_awaited_ || renews; }
  void on_start(std::uint32_t generation, bool is_renewal);
  void on_passed();
  /// Returns the keys of the settings that have been put back, or an empty string.
  std::string on_rejected(const std::string& reason);

  /// Returns the generation of the worker whose renewal has no result yet, or 0.
  [[nodiscard]] std::uint32_t on_trial() const { return on_trial_; }
  /// Says why the last renewal failed, or returns an empty string.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  /// Says which changes the last reload has not applied, or returns an empty string. `renews` is as in on_reread().
  [[nodiscard]] std::string unapplied(bool renews) const;

 private:
  config::SettingsFile& file_;
  Log& log_;
  config::SettingsFile::OfWorker good_;
  config::SettingsFile::OfWorker tried_;  // The worker on trial was started with these settings.
  std::uint32_t on_trial_ = 0;
  bool is_awaited_ = false;  // True if the settings in force belong to a reload whose worker has yet to start.
  std::string failure_;
};

}  // namespace shoal::app
