#include "sim/releases/worker.h"

#include <algorithm>
#include <cmath>

namespace shoal::test::releases {
namespace {

// A worker that rejects excess requests queues at most this many, which is about 0.5 s of work.
constexpr std::size_t kBacklog = 6;
// HAProxy averages the response time over a sliding window of this many requests.
constexpr std::uint64_t kWindow = 512;

}  // namespace

bool Worker::take(Instant now) {
  ++totals_.started;
  const bool fails = fails_one_in_ != 0 && totals_.started % fails_one_in_ == 0;
  if (fails || (overload_ != Overload::kQueues && queue_.size() >= kBacklog)) {
    answer(overload_ == Overload::kAnswers429 && !fails ? totals_.status_4xx : totals_.status_5xx, 1ms);
    return false;
  }
  queue_.push_back({now, (queue_.empty() ? now : std::max(now, queue_.back().ends)) + kRequestTime});
  return queue_.back().ends - now <= kClientTimeout;
}

void Worker::work(Instant now) {
  for (; !queue_.empty() && queue_.front().ends <= now; queue_.pop_front()) {
    answer(totals_.answered, queue_.front().ends - queue_.front().begins);
  }
}

void Worker::answer(std::uint64_t& status, Duration time) {
  if (totals_.heads() >= kWindow) time_sum_ms_ -= std::ceil(time_sum_ms_ / kWindow);
  time_sum_ms_ += static_cast<double>(to_ms(time));
  ++status;
}

std::string Worker::stat_row(const std::string& server) const {
  const auto samples = static_cast<double>(std::clamp<std::uint64_t>(totals_.heads(), 1, kWindow));
  std::string row = "shoal," + server + ",3,0";
  for (const std::uint64_t value :
       {std::uint64_t{queue_.size()}, totals_.started, totals_.answered, totals_.status_4xx, totals_.status_5xx,
        static_cast<std::uint64_t>(std::ceil(time_sum_ms_ / samples))}) {
    row += "," + std::to_string(value);
  }
  return row + ",,roundrobin,\n";
}

}  // namespace shoal::test::releases
