// Remembers which backends have a running rollout, for the page. A rollout is only a command, and may be killed at any
// time. So it names its step each time that it asks for the shares, and a sidecar forgets it once it stops asking.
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
  /// A rollout asks every second, and a silent sidecar can delay each round by 3 s.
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
