#include "sidecar/runtime/client_traffic.h"

#include <algorithm>

namespace shoal::sidecar {

std::uint32_t ClientTraffic::Rising::add(std::int64_t count) {
  const std::int64_t rise = std::max<std::int64_t>(correction + count, 0);
  correction += count - rise;
  total += static_cast<std::uint64_t>(rise);
  return static_cast<std::uint32_t>(std::min<std::int64_t>(rise, UINT32_MAX));
}

void ClientTraffic::add(Instant now, std::int64_t requests, std::int64_t failures, Responses responses) {
  const Bucket more{requests_.add(requests), failures_.add(failures)};
  const std::uint64_t broken_off = std::min(responses.broken_off, responses.all);
  errors_.add(now, responses.all - broken_off, more.failures + broken_off);
  if (responses.all > 0) served_at_ = now;
  if (more.failures + broken_off > 0) served_at_ = kNever;
  if (more.requests == 0 && more.failures == 0) return;
  // The requests have come at some time since the last reading, which is usually a second ago.
  if (bucket(now, 0).requests == 0 && bucket(now, 1).requests == 0) busy_since_ = now - 1s;
  for (std::size_t age = buckets_.size(); age > 0; --age) buckets_[age - 1] = bucket(now, age - 1);
  newest_ = ServerTraffic::bucket_number(now);
  buckets_[0].requests += more.requests;
  buckets_[0].failures += more.failures;
}

ClientTraffic::Bucket ClientTraffic::bucket(Instant now, std::size_t age) const {
  const std::uint64_t passed = ServerTraffic::bucket_number(now) - newest_;
  return age >= passed && age - passed < buckets_.size() ? buckets_[age - passed] : Bucket{};
}

Duration ClientTraffic::recent_span(Instant now) const {
  constexpr Duration kBucketTime = ServerTraffic::kBucketTime;
  return std::clamp<Duration>(now - busy_since_, 1s, kBucketTime + now.time_since_epoch() % kBucketTime);
}

}  // namespace shoal::sidecar
