// RolloutNotes collects the notes and warnings that `shoal rollout` prints besides its progress, without duplicates.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "admin/shares.h"
#include "cli/rollout/rollout_options.h"
#include "share/rollout.h"

namespace shoal::cli {

class RolloutNotes {
 public:
  /// `command` and `plan` must outlive this object.
  RolloutNotes(const RolloutOptions& command, const share::RolloutPlan& plan, const share::Fleet& fleet)
      : command_(command), plan_(plan), fleet_(fleet) {}

  /// Call this before the first change of the rule.
  void warn_of_start(const admin::ShareAnswer& before);
  void on_snapshot(const admin::ShareAnswer& answer, const share::RolloutSnapshot& snapshot);
  /// Adds a warning if, at the given step, a new task would get more than twice the load that an old task had.
  void warn_of_step(std::size_t step);
  /// Adds notes about failures that HAProxy's counters cannot detect, such as gRPC errors, and about why requests are
  /// not split as intended.
  void note_sidecars(const admin::ShareAnswer& answer);
  /// Returns the notes that were added since the last call.
  [[nodiscard]] std::vector<std::string> take();
  /// Returns a note for each sidecar that has disappeared during the rollout. Gossip soon declares a frozen sidecar
  /// failed, and the rollout stops waiting for it, but its HAProxy may still serve with outdated weights.
  [[nodiscard]] std::vector<std::string> gone_sidecars(const admin::ShareAnswer& answer) const;

 private:
  const RolloutOptions& command_;
  const share::RolloutPlan& plan_;
  share::Fleet fleet_;
  std::vector<std::string> notes_;
  std::size_t taken_ = 0;
  std::vector<std::string> sidecars_;  // This names every sidecar that has reported the backend so far.
};

}  // namespace shoal::cli
