// RolloutSightings tracks which backends have a running `shoal rollout`, for display on the status page. That command
// can be killed at any time without notice. It therefore includes its current step each time it polls a sidecar, and
// the entry here expires when the polling stops.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/shares.h"
#include "base/time.h"
#include "share/rule_book.h"

namespace shoal::app {

class RolloutSightings {
 public:
  /// An entry must outlast the gap between two polls. `shoal rollout` polls every second, and an unresponsive sidecar
  /// can delay each poll by 3 s.
  static constexpr Duration kForgottenAfter = 5s;

  void add(Instant now, std::string_view backend, admin::RolloutProgress progress) {
    if (progress.step == 0 || progress.step > progress.steps) return;
    std::erase_if(all_, [&](const Sighting& seen) { return now >= seen.until || seen.backend == backend; });
    if (all_.size() < share::kRulesMax) all_.push_back({std::string(backend), progress, now + kForgottenAfter});
  }

  [[nodiscard]] std::optional<admin::RolloutProgress> find(Instant now, std::string_view backend) const {
    for (const Sighting& seen : all_) {
      if (seen.backend == backend && now < seen.until) return seen.progress;
    }
    return std::nullopt;
  }

 private:
  struct Sighting {
    std::string backend;
    admin::RolloutProgress progress;
    Instant until;
  };

  std::vector<Sighting> all_;
};

}  // namespace shoal::app
