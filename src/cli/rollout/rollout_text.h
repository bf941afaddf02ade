// Formats the output of `shoal rollout`, which is one line of text or JSON for each event.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "share/rollout.h"

namespace shoal::cli {

struct RolloutNews {
  std::string_view event;  // The event is "step", "progress", "note", "passed", "rollback" or "end".
  std::size_t step = 0;
  share::SideCounts counts;
  std::string message;
  // Only the "end" event has `result` and `serving`. The result is "done", "rolled_back", "rollback_failed",
  // "undecided", "replaced" or "interrupted". `serving` lists the tags of the versions that get requests.
  std::string_view result{};
  std::vector<std::string> serving{};
};

/// Explains why the current step has not finished, or why the rollout failed. If some sidecars have not applied the new
/// traffic split, `detail` must list them. If the --check command failed, `detail` must say how. Otherwise `detail` is
/// unused.
[[nodiscard]] std::string rollout_reason(const share::Rollout& rollout, const std::string& detail);

/// Returns the output line for an event, including the newline.
[[nodiscard]] std::string rollout_line(const share::Rollout& rollout, const RolloutNews& news, Duration elapsed,
                                       bool json);

}  // namespace shoal::cli
