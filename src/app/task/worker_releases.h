// WorkerReleases remembers which release the task's workers were started from. A release is the worker's settings
// together with the directory and the symlinks (task/release_links.h) that they led to at one moment. There are two:
// the last good one, and the one that a renewal tries.
//
// Only a renewal tries a rejected release again. While a link still leads to it, any other start gets the good one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "admin/renewal.h"
#include "admin/status.h"
#include "app/task/task_record.h"
#include "base/log.h"
#include "config/config.h"
#include "task/release_links.h"

namespace shoal::app {

/// The methods that return a config::Worker return what to start, with worker.dir resolved.
class WorkerReleases {
 public:
  WorkerReleases(const config::Config& config, Log& log, TaskRecord& record);

  /// Chooses the release for the task's first worker, which counts as good.
  [[nodiscard]] config::Worker choose_first();
  /// Makes the release that is in place now the one to try.
  [[nodiscard]] config::Worker try_present();
  /// Chooses the release for a restart. It becomes the good one when `generation` is ready.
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

  /// Returns true if a restart would get the good release although a link leads to the rejected one.
  [[nodiscard]] bool avoids_a_link() const;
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

  [[nodiscard]] Release present(const task::LinkReader& reader) const;
  void take_as_good(Release release);
  void warn_of_links();
  [[nodiscard]] config::Worker pinned(const Release& release) const;

  const config::Config& config_;
  Log& log_;
  TaskRecord& record_;
  const task::LinkReader reader_;
  const std::string first_directory_;
  std::string shell_directory_;  // This is $PWD, if that led to the task's directory at its start.
  Release good_;
  Release tried_;
  Release restarted_;
  std::uint32_t restarted_generation_ = 0;
  std::vector<task::MovedLink> moved_ = record_.rejected_links();
  std::uint32_t rejected_generation_ = 0;  // This is the last worker that was started from the rejected release.
  bool has_rejected_settings_ = false;
  bool has_rejected_link_ = false;  // True if a link has led to the release that was rejected last.
};

}  // namespace shoal::app
