// How long the requests of a rollout's new side take beside the old side's, and whether they end at all.
//
// There are two times. HAProxy measures the one until the response's head. The requests in flight over the rate at
// which they begin give the whole time (Little's law), also of those that never end. Each is compared with its like,
// so streams and websockets are no fault where the old side has them too.
#pragma once

#include <array>
#include <cstdint>

#include "base/time.h"
#include "share/comparison.h"
#include "share/counts.h"
#include "share/limits.h"

namespace shoal::share {

/// What has happened since the last one.
struct Sample {
  SideCounts ended;
  std::uint64_t new_in_flight = 0;
  std::uint64_t old_in_flight = 0;
  Duration span = 1s;
  bool has_control = true;  // The old side gets enough requests to compare with.
  bool is_counted = true;   // False at first, and if all counters have restarted: what has ended is not known.
  bool is_excused = false;  // Both sides share an outage, or are recovering from one.
};

class Pace {
 public:
  /// `earlier`: the old side before the first sample.
  explicit Pace(const Counts& earlier);

  void add(const Sample& sample);

  /// Once after each sample, the new side's requests: all bad if they were too slow on average, else none.
  [[nodiscard]] Outcomes slow_requests(const Limits& limits);
  /// When they last were: the new side's seconds, and the old side's.
  [[nodiscard]] std::array<double, 2> last_slow_times() const { return last_slow_times_; }
  /// For how long the new side alone has had requests, and ended none well; 0 while the old side's take about as long.
  [[nodiscard]] Duration stalled_for() const;
  /// The old side's mostly stay open, so the new side's cannot be expected to end within a step.
  [[nodiscard]] bool has_long_requests() const;
  // These return true if that side has not answered for much longer than the old side's requests used to take.
  [[nodiscard]] bool is_new_silent() const { return is_silent(new_); }
  [[nodiscard]] bool is_old_silent() const { return has_control_ && is_silent(old_); }

 private:
  /// Of one side, in seconds.
  struct Times {
    double in_flight = 0;
    double ended = 0;     // In the last sample.
    double requests = 0;  // Those, or the ones that began if they are more.
    double rate = 0;
    double until_head = 0;
    double whole = 0;
    Duration silent_for{};  // For so long it has had requests, and has answered none.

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
  double lateness_ = 0;  // The last few responses' time until the head, over its limit.
  Duration stalled_for_{};
  bool is_stalled_ = false;
  bool has_control_ = true;
};

}  // namespace shoal::share
