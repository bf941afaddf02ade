// SidecarWatch follows the sidecars (the shoal processes beside HAProxy) that leave and return during `shoal deploy`.
#pragma once

#include <cstdint>
#include <string>

#include "admin/shares.h"
#include "base/time.h"
#include "cli/deploy/streak.h"
#include "cli/share/absent_sidecars.h"

namespace shoal::cli {

class SidecarWatch {
 public:
  /// Returns true if the answer has an older revision of the rule than an earlier answer had. That happens while a
  /// restarted sidecar is still fetching the rule, and must not be taken for the work of another command.
  [[nodiscard]] bool is_behind(Instant now, const admin::ShareAnswer& answer);
  /// Returns a line of progress when a sidecar has been away for a moment, and "" at all other calls.
  [[nodiscard]] std::string take_absence(Instant now, const admin::ShareAnswer& answer);
  [[nodiscard]] SidecarWait::Verdict await_all(Instant now, const admin::ShareAnswer& answer) {
    return wait_.judge(now, answer);
  }

 private:
  std::uint64_t newest_revision_ = 0;
  Streak behind_;
  Streak away_;
  bool has_told_absence_ = false;
  SidecarWait wait_;
};

}  // namespace shoal::cli
