// What whoever runs a rollout should know beside its progress. Each note is given once.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "admin/shares.h"
#include "cli/rollout_options.h"
#include "share/rollout.h"

namespace shoal::cli {

class RolloutNotes {
 public:
  /// Both outlive this.
  RolloutNotes(const RolloutOptions& command, const share::RolloutPlan& plan, const share::Fleet& fleet)
      : command_(command), plan_(plan), fleet_(fleet) {}

  void on_look(const admin::ShareAnswer& answer, const share::RolloutLook& look);
  /// If that step overloads the new tasks.
  void warn_of_step(std::size_t step);
  /// Where the counters are blind, and why the shares are not as wanted.
  void note_sidecars(const admin::ShareAnswer& answer);
  /// Those since the last call.
  [[nodiscard]] std::vector<std::string> take();
  /// Gossip soon gives up on a frozen sidecar, and then nothing waits for it. Its HAProxy may serve on.
  [[nodiscard]] std::vector<std::string> gone_sidecars(const admin::ShareAnswer& answer) const;

 private:
  const RolloutOptions& command_;
  const share::RolloutPlan& plan_;
  share::Fleet fleet_;
  std::vector<std::string> notes_;
  std::size_t taken_ = 0;
  std::vector<std::string> sidecars_;  // All that have had the backend.
};

}  // namespace shoal::cli
