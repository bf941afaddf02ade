// Worker simulates a server that handles one request at a time. It also keeps HAProxy's counters for that server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "base/time.h"
#include "haproxy/runtime/stat_counters.h"

namespace shoal::test::releases {

/// Overload selects what a worker does when it gets more requests than it can handle.
enum class Overload : std::uint8_t { kQueues, kAnswers503, kAnswers429 };

class Worker {
 public:
  static constexpr Duration kRequestTime = 83ms;  // This gives a capacity of 12 requests per second.
  // A response that takes longer than this counts as a failure for the client, but not in HAProxy's counters.
  static constexpr Duration kClientTimeout = 2s;
  static constexpr const char* kStatHead =
      "# pxname,svname,iid,qcur,scur,stot,hrsp_2xx,hrsp_4xx,hrsp_5xx,rtime,cookie,algo,\n";

  explicit Worker(Overload overload) : overload_(overload) {}

  /// Receives a request. Returns true if the client will get a successful response within kClientTimeout.
  [[nodiscard]] bool take(Instant now);
  void work(Instant now);
  /// Makes the worker fail one in every `one_in` requests with an immediate 500.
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
  double time_sum_ms_ = 0;  // Models the sliding sum from which HAProxy computes the average response time.
};

}  // namespace shoal::test::releases
