// WorkerSettings remembers the settings with which each worker (the user's server) was started. It undoes a reload's
// changes if the worker that was started with them is rejected, so that a later restart uses the settings of the last
// good worker. It also remembers the failure for `shoal status` and `shoal doctor`.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/log.h"
#include "config/settings_file.h"

namespace shoal::app {

class WorkerSettings {
 public:
  WorkerSettings(config::SettingsFile& file, Log& log) : file_(file), log_(log), good_(in_force()) {}

  /// Call this after the settings were reread. `renews` is true if a new worker will be started with them.
  void on_reread(bool renews);
  /// Call this when worker.before begins. The next worker will have the settings that are in force now.
  void on_preparation(bool is_renewal);
  /// Undoes the settings of a preparation that no worker will follow. Returns false if there is none.
  bool drop_preparation();
  /// `serving` is the generation that serves, or has served last.
  void on_start(std::uint32_t generation, bool is_renewal, std::uint32_t serving);
  /// Call this instead of on_start() for a worker that has the settings of the last good one.
  void on_restart_with_good(std::uint32_t generation, std::uint32_t serving);
  void on_passed();
  /// Returns the keys of the settings that have been put back, or an empty string.
  std::string on_rejected(const std::string& reason);
  /// Call this if a renewal was cancelled before its worker started.
  void on_cancelled();

  /// Returns the generation of the worker whose renewal has no result yet, or 0.
  [[nodiscard]] std::uint32_t on_trial() const { return on_trial_; }
  /// Returns true if the settings in force may yet be undone.
  [[nodiscard]] bool is_undecided() const { return is_awaited_ || prepares_renewal_ || on_trial_ != 0; }
  /// Says why the last renewal failed, or returns an empty string.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  /// Names the settings whose changes a failed renewal has undone since the last reload, or returns an empty string.
  [[nodiscard]] const std::string& undone() const { return undone_; }
  /// Returns the settings of this worker, or those in force if it has yet to start.
  [[nodiscard]] const config::Loaded& of(std::uint32_t generation) const;

 private:
  using Snapshot = std::shared_ptr<const config::Loaded>;

  [[nodiscard]] Snapshot in_force() const { return std::make_shared<const config::Loaded>(file_.in_force()); }
  void give_good_routes(Snapshot& settings) const;
  void remember(std::uint32_t generation, Snapshot settings, std::uint32_t serving);
  std::string put_back();

  config::SettingsFile& file_;
  Log& log_;
  Snapshot good_;
  Snapshot latest_ = good_;                         // This equals the settings in force, so that workers can share it.
  std::map<std::uint32_t, Snapshot> started_with_;  // The key is the generation.
  Snapshot prepared_;  // worker.before runs, or has succeeded, with these settings. This is null otherwise.
  bool prepares_renewal_ = false;
  std::uint32_t on_trial_ = 0;
  bool is_awaited_ = false;  // True if the settings in force belong to a reload whose worker has yet to start.
  std::string failure_;
  std::string undone_;
};

}  // namespace shoal::app
