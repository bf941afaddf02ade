// WorkerReleases remembers which release the task's workers were started from. A release is the worker's settings
// together with the directory and the symlinks (task/release_links.h) that they led to at one moment. There are two:
// the last good one, and the one that a renewal tries.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "admin/renewal.h"
#include "admin/status.h"
#include "base/log.h"
#include "config/config.h"
#include "task/release_links.h"

namespace shoal::app {

/// The methods that return a config::Worker return what to start, with worker.dir resolved.
class WorkerReleases {
 public:
  WorkerReleases(const config::Config& config, Log& log);

  /// Makes the release that is in place now the one to try.
  [[nodiscard]] config::Worker try_present();
  /// Returns the release that is in place now, for a restart. It becomes the good one when `generation` is ready.
  [[nodiscard]] config::Worker restart_present(std::uint32_t generation);
  /// These two return an earlier release, even if a link or a setting has changed since.
  [[nodiscard]] config::Worker tried() const { return pinned(tried_); }
  [[nodiscard]] config::Worker good() const { return pinned(good_); }

  void on_worker_ready(std::uint32_t generation);
  /// Makes the tried release the good one.
  void on_passed();
  /// `generation` is the rejected worker, or 0. `has_other_settings` is true if it came with changed settings.
  void on_rejected(std::uint32_t generation, bool has_other_settings);
  /// Notes the links that have moved for a reload which was refused.
  void on_refused();

  /// Adds the tried release's directory, and any link to be put back, to the report of the renewal that has just ended.
  void describe(admin::RenewReport& report) const;
  /// Adds the last renewal's `failure`, unless that is empty or the operator has mended its cause.
  /// REQUIRES: `status.workers` is filled in.
  void describe(const std::string& failure, admin::TaskStatus& status) const;
  /// Leaves `text` and `fix` unset if every link leads to the good release.
  void describe_links(std::optional<std::string>& text, std::optional<std::string>& fix) const;

 private:
  struct Release {
    config::Worker settings;
    std::string directory;  // This is also set if the worker inherits the task's directory.
    bool inherits_directory = false;
    std::optional<std::string> warning;  // See admin::RenewReport::warning.
    task::ReleaseLinks links;
  };
  struct MovedLink {
    task::ReleaseLink good;
    std::string rejected;  // The link led here when the renewal failed. This is empty after a refusal.
  };

  [[nodiscard]] Release present() const;
  [[nodiscard]] config::Worker pinned(const Release& release) const;

  const config::Config& config_;
  Log& log_;
  const task::LinkReader reader_;
  const std::string first_directory_;
  std::string shell_directory_;  // This is $PWD, if that led to the task's directory at its start.
  Release good_;
  Release tried_;
  Release restarted_;
  std::uint32_t restarted_generation_ = 0;
  std::vector<MovedLink> moved_;
  std::uint32_t rejected_generation_ = 0;  // This is the last worker that was started from the rejected release.
  bool has_rejected_settings_ = false;
};

}  // namespace shoal::app
