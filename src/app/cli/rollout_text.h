// What `shoal rollout` tells while it runs: a line of text, or of JSON, for each event.
#pragma once

#include <string>
#include <string_view>

#include "base/time.h"
#include "share/rollout.h"

namespace shoal::app {

struct RolloutNews {
  std::string_view event;  // step, progress, note, passed, rollback, end
  std::size_t step = 0;
  share::SideCounts counts;
  std::string message;
  std::string_view result;  // Of the end: done, rolled_back, undecided, replaced, interrupted.
};

/// Why the step goes on, or why the rollout fails. `pending`: the sidecars that have not applied the rule.
[[nodiscard]] std::string rollout_reason(const share::Rollout& rollout, const std::string& pending);

/// With its line end.
[[nodiscard]] std::string rollout_line(const share::Rollout& rollout, const RolloutNews& news, Duration elapsed,
                                       bool json);

}  // namespace shoal::app
