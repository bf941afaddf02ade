#include "sidecar/policy/load.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "base/rng.h"

namespace load_test {
namespace {

using namespace shoal;
using namespace shoal::sidecar;

constexpr OverloadLimits kOfEjection{.evidence = 5, .points = 0.05, .delay = 400ms};

/// Simulates a backend's only server, which gets 20 requests per second. Most requests finish immediately, 14% take up
/// to 1 s, and 4% take up to 9 s.
class UnevenServer {
 public:
  explicit UnevenServer(std::uint64_t seed) : rng_(seed) {
    row_.is_http = true;
    traffic_.on_added(now_);
  }

  /// Limits the server to starting `per_second` requests per second. Excess requests wait in a queue.
  void limit_to(int per_second) { turn_ = Duration(1s) / per_second; }

  /// Runs the simulation for `time`, sampling the counters every 200 ms. Returns true if the server was judged
  /// overloaded at any sample.
  bool run(Duration time) {
    bool was_overloaded = false;
    for (const Instant end = now_ + time; now_ < end;) {
      for (int step = 0; step < 20; ++step) pass_10ms();
      traffic_.on_counters(now_, row_);
      usual_.add(now_, TrafficSums::of(traffic_.last()), 0);
      GroupLoad load(usual_, kOfEjection);
      load.add(traffic_);
      was_overloaded = load.is_overloaded({}) || was_overloaded;
    }
    return was_overloaded;
  }

 private:
  void pass_10ms() {
    now_ += 10ms;
    if (rng_.below(Duration(50ms)) < 10ms) {
      const Duration kind = rng_.below(Duration(100ms));
      const Duration work = kind < 4ms ? rng_.below(Duration(9s)) : kind < 18ms ? rng_.below(Duration(1s)) : 0s;
      next_turn_ = std::max(next_turn_, now_) + turn_;
      open_.emplace(next_turn_ + work, now_);
      ++row_.totals.started;
    }
    for (; !open_.empty() && open_.begin()->first <= now_; open_.erase(open_.begin())) {
      const auto samples = static_cast<double>(std::min<std::uint64_t>(++row_.totals.answered, 512));
      average_ms_ += (static_cast<double>(to_ms(now_ - open_.begin()->second)) - average_ms_) / samples;
    }
    row_.in_flight = open_.size();
    row_.response_ms = static_cast<std::uint32_t>(average_ms_);
  }

  Rng rng_;
  Instant now_ = Instant{} + 1h;
  Duration turn_{};
  Instant next_turn_{};
  std::multimap<Instant, Instant> open_;  // Maps the end time of each request in flight to its start time.
  double average_ms_ = 0;
  haproxy::CountRow row_;
  ServerTraffic traffic_;
  UsualLoad usual_;
};

}  // namespace

TEST_CASE("overload: long requests that meet by chance are seldom taken for a queue, and a queue is found") {
  int mistaken = 0;
  int found = 0;
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    UnevenServer server(seed);
    static_cast<void>(server.run(60s));
    // While a failing server is out of rotation, the sidecar watches the remaining servers for overload. The first such
    // removal lasts 10 s, so count the false alarms in that time.
    mistaken += server.run(10s) ? 1 : 0;
    server.limit_to(14);
    found += server.run(10s) ? 1 : 0;
  }
  CHECK(mistaken <= 40);  // When this limit was set, 24 of the 1000 runs were false alarms.
  CHECK(found >= 990);
}

}  // namespace load_test
