// What `shoal rollout` tells while it runs: a line of text, or of JSON, for each event.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "share/rollout.h"

namespace shoal::cli {

struct RolloutNews {
  std::string_view event;  // step, progress, note, passed, rollback, end
  std::size_t step = 0;
  share::SideCounts counts;
  std::string message;
  // Of the end.
  std::string_view result{};  // done, rolled_back, rollback_failed, undecided, replaced, interrupted
  std::vector<std::string> serving{};
};

/// Why the step goes on, or why the rollout fails. `detail`: the sidecars that have not applied the rule, or how the
/// check has failed.
[[nodiscard]] std::string rollout_reason(const share::Rollout& rollout, const std::string& detail);

/// With its line end.
[[nodiscard]] std::string rollout_line(const share::Rollout& rollout, const RolloutNews& news, Duration elapsed,
                                       bool json);

}  // namespace shoal::cli
