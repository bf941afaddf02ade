// Schedules and formats the log lines with which a sidecar publishes its backends' traffic to CloudWatch.
//
// The lines are in CloudWatch's embedded metric format: each is a JSON object whose `_aws` field names the metrics to
// extract. An autoscaler sums the metrics of all proxies per minute, so the proxies' reporting intervals must line up.
// Each interval therefore begins at a multiple of its length on the wall clock, and its line carries that start time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"
#include "sidecar/runtime/backend_meter.h"

namespace shoal::sidecar {

/// Returns the line for one backend, with its newline.
[[nodiscard]] std::string cloudwatch_line(std::string_view name_space, std::int64_t timestamp_ms,
                                          std::string_view backend, const BackendTraffic& traffic);

/// Splits the request and error counts evenly over `parts` intervals, and returns the traffic of the interval at
/// `index`.
[[nodiscard]] BackendTraffic part_of(const BackendTraffic& traffic, std::int64_t index, std::int64_t parts);

/// Divides wall-clock time into reporting intervals. Timestamps whose names end in `_ms` are Unix milliseconds.
class PublishSchedule {
 public:
  /// Describes `count` consecutive finished intervals, the first of which began at `first_ms`.
  struct Intervals {
    std::int64_t first_ms = 0;
    std::int64_t count = 0;
  };

  PublishSchedule(Duration interval, Instant now, std::int64_t wall_ms);

  /// Returns the time until the current interval ends. Zero means that close() should be called.
  [[nodiscard]] Duration time_left(std::int64_t wall_ms) const;
  /// Ends the current interval and returns it, along with any further intervals that elapsed while the sidecar was
  /// stalled. Intervals skipped by a jump of the wall clock are not included. REQUIRES: time_left() returned zero.
  [[nodiscard]] Intervals close(Instant now, std::int64_t wall_ms);
  [[nodiscard]] std::int64_t open_ms() const { return open_ms_; }

 private:
  std::int64_t interval_ms_;
  std::int64_t open_ms_;  // The current interval began at this time.
  Instant opened_at_;     // This is `open_ms_` on the monotonic clock.
};

}  // namespace shoal::sidecar
