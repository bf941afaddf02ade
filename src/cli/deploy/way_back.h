// WayBack knows whether `shoal deploy` may undo the switch to the new version, and which shares do that.
//
// A deployment undoes a switch that it has made itself, and one that an earlier run has left unjudged. After any other
// switch the new version may have been serving for days, and a few seconds of observation do not justify a rollback.
#pragma once

#include <cstdint>

#include "cli/deploy/deploy_options.h"
#include "cli/deploy/deploy_tasks.h"
#include "share/rule.h"

namespace shoal::cli {

class WayBack {
 public:
  explicit WayBack(const DeployOptions& options) : options_(options) {}

  /// Takes over the switch of an earlier run.
  void resume(const DeploySnapshot& snapshot);
  void on_snapshot(const DeploySnapshot& snapshot);
  /// Call this just before the switch. `leaves_old` is true if the switch takes requests from a healthy old task.
  void on_switch(const DeploySnapshot& snapshot, bool leaves_old);

  [[nodiscard]] bool exists() const { return !shares_.empty(); }
  [[nodiscard]] const share::Rule& shares() const { return shares_; }
  /// Returns true if some HAProxy may have been told to send requests to the new version.
  [[nodiscard]] bool may_have_switched() const { return is_resumed_ || revision_before_switch_ != 0; }
  [[nodiscard]] std::uint64_t revision_before_switch() const { return revision_before_switch_; }

 private:
  const DeployOptions& options_;
  share::Rule shares_;
  bool is_resumed_ = false;
  std::uint64_t revision_before_switch_ = 0;
};

}  // namespace shoal::cli
