// A server that handles one request at a time, and HAProxy's counters of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "base/time.h"
#include "haproxy/runtime/stat_counters.h"

namespace shoal::test::releases {

/// What it does with more requests than it can handle.
enum class Overload : std::uint8_t { kQueues, kAnswers503, kAnswers429 };

class Worker {
 public:
  static constexpr Duration kRequestTime = 83ms;  // 12 a second.
  static constexpr Duration kClientTimeout = 2s;  // HAProxy does not see it.
  static constexpr const char* kStatHead =
      "# pxname,svname,iid,qcur,scur,stot,hrsp_2xx,hrsp_4xx,hrsp_5xx,rtime,cookie,algo,\n";

  explicit Worker(Overload overload) : overload_(overload) {}

  /// Whether the client is going to get a good response in time.
  [[nodiscard]] bool take(Instant now);
  void work(Instant now);
  /// From now on it answers one request in so many with 500, at once.
  void fail(std::uint32_t one_in = 1) { fails_one_in_ = one_in; }
  [[nodiscard]] std::string stat_row(const std::string& server) const;

 private:
  struct Request {
    Instant begins;
    Instant ends;
  };

  void answer(std::uint64_t& status, Duration time);

  Overload overload_;
  std::uint32_t fails_one_in_ = 0;
  std::deque<Request> queue_;
  haproxy::Totals totals_;
  double time_sum_ms_ = 0;  // HAProxy's sliding one.
};

}  // namespace shoal::test::releases
