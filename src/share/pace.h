// Pace compares the response times of a rollout's new version (the "new side") with the old version's (the "old side"),
// and detects requests that hang.
//
// It tracks two times. HAProxy measures the time until the response headers arrive. The total duration of a request is
// estimated by Little's law, as requests in flight divided by their arrival rate, which also covers requests that never
// end. Each time is compared with the same time on the old side, so streams and WebSockets do not count as slow if the
// old side has them too.
#pragma once

#include <array>
#include <cstdint>

#include "base/time.h"
#include "share/comparison.h"
#include "share/counts.h"
#include "share/limits.h"

namespace shoal::share {

/// A Sample describes the traffic since the previous sample.
struct Sample {
  SideCounts ended;
  std::uint64_t new_in_flight = 0;
  std::uint64_t old_in_flight = 0;
  Duration span = 1s;
  bool has_control = true;  // True if the old side gets enough requests to compare with.
  // This is false if `ended` is unknown, as in the first sample or after all counters have restarted.
  bool is_counted = true;
  bool is_excused = false;  // True if both sides share an outage, or are recovering from one.
};

class Pace {
 public:
  /// `earlier` holds the old side's counts from before the rollout.
  explicit Pace(const Counts& earlier);

  void add(const Sample& sample);

  /// Returns the new side's requests in the last sample. All are marked bad if they were too slow on average, and none
  /// otherwise. Call this exactly once after each add().
  [[nodiscard]] Outcomes slow_requests(const Limits& limits);
  /// Returns the {new side, old side} times, in seconds, from the last sample in which the new side was too slow.
  [[nodiscard]] std::array<double, 2> last_slow_times() const { return last_slow_times_; }
  /// Returns how long the new side has had several requests in flight without completing any successfully. Returns 0 if
  /// the old side is stalled too, or if the old side's usual request duration could explain the wait.
  [[nodiscard]] Duration stalled_for() const;
  /// Returns true if the old side's requests are long-lived, so the new side's may not finish within a rollout step.
  [[nodiscard]] bool has_long_requests() const;
  // These return true if the named side has several requests in flight, but has completed none successfully for much
  // longer than the old side's usual request duration.
  [[nodiscard]] bool is_new_silent() const { return is_silent(new_); }
  [[nodiscard]] bool is_old_silent() const { return has_control_ && is_silent(old_); }

 private:
  /// Times holds the latest measurements of one side. `until_head` (until the headers) and `whole` are in seconds.
  struct Times {
    double in_flight = 0;
    double ended = 0;     // Counts the requests that ended in the last sample.
    double requests = 0;  // Counts the requests that began or that ended in the last sample, whichever is more.
    double rate = 0;
    double until_head = 0;
    double whole = 0;
    Duration silent_for{};  // The side has had requests in flight but no successful response for this long.

    void add(const Counts& counts, std::uint64_t now_in_flight, Duration span);
  };
  struct Mean {
    double sum = 0;
    double count = 0;

    void add(double more_sum, double more_count, Duration span);
    [[nodiscard]] double value() const { return sum / std::max(count, 1.0); }
  };

  [[nodiscard]] bool is_silent(const Times& side) const;

  Times new_;
  Times old_;
  Mean usual_until_head_;
  Mean usual_whole_;
  Mean whole_before_silence_;  // This is `usual_whole_` as it was when the old side last answered.
  std::array<double, 2> last_slow_times_{};
  // This is the new side's response time divided by the allowed time, smoothed. A value above 1 is too slow.
  double lateness_ = 0;
  Duration stalled_for_{};
  bool is_stalled_ = false;
  bool has_control_ = true;
};

}  // namespace shoal::share
