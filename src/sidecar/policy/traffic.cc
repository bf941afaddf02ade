#include "sidecar/policy/traffic.h"

#include <algorithm>
#include <utility>

namespace shoal::sidecar {
namespace {

// This many unanswered requests raise the suspicion of a hang. The value can be low, since stalls.h demands further
// evidence.
constexpr std::uint32_t kUnansweredRequestsMin = 3;
// The threshold is higher in TCP mode, because a client may just be filling its connection pool.
constexpr std::uint32_t kUnansweredConnectionsMin = 8;
// Unanswered requests are forgotten if no new request arrives for this long. Otherwise occasional long-lived requests
// would add up to a suspected hang. A much shorter time would hide a hang at a server with little traffic.
constexpr Duration kUnansweredCountFor = 60s;
constexpr std::uint32_t kUnansweredMax = 1 << 24;
// The sums in latest() decay with this time constant. At 1 s, their counts can be read as rates per second.
constexpr Duration kLatestMemory = 1s;

Duration time_in_bucket(Instant at) { return at.time_since_epoch() % ServerTraffic::kBucketTime; }

}  // namespace

TrafficSums TrafficSums::of(const LedgerEntry& entry) {
  const auto timed = static_cast<double>(entry.timed);
  return {static_cast<double>(entry.requests), static_cast<double>(entry.failures()),
          static_cast<double>(entry.aborts + entry.status_4xx), timed, timed * entry.mean_ms};
}

void TrafficSums::add(const TrafficSums& more, double kept) {
  if (requests + timed < 1e-3) kept = 0;
  requests = requests * kept + more.requests;
  failures = failures * kept + more.failures;
  refusals = refusals * kept + more.refusals;
  timed = timed * kept + more.timed;
  time_ms = time_ms * kept + more.time_ms;
}

const Tally& RecentTally::add(Instant now, const Tally& tally, std::size_t age) {
  const std::uint64_t number = ServerTraffic::bucket_number(now);
  if (number != newest_) buckets_ = {Tally{}, number == newest_ + 1 ? buckets_[0] : Tally{}};
  newest_ = number;
  return buckets_[age] += tally;
}

Tally RecentTally::at(Instant now) const {
  const std::uint64_t age = ServerTraffic::bucket_number(now) - newest_;
  Tally sum = age <= 1 ? buckets_[0] : Tally{};
  if (age == 0) sum += buckets_[1];
  return sum;
}

void ServerTraffic::on_added(Instant now) {
  on_process_replaced();
  read_at_ = now;
  owed_ = 0;
  mute_since_ = kNever;
}

void ServerTraffic::on_process_replaced() {
  ledger_ = {};
  in_flight_ = 0;
  id_ = 0;
  read_at_ = kNever;
  forget_unanswered();
}

void ServerTraffic::forget_unanswered() {
  unanswered_ = 0;
  waiting_since_ = backlog_since_ = kNever;
}

void ServerTraffic::on_counters(Instant now, const haproxy::CountRow& row) {
  const bool has_base = read_at_ != kNever && (id_ == 0 || id_ == row.id);
  if (!has_base) ledger_.set_base(row);
  last_ = ledger_.add(row);
  total_ = std::max(total_ + last_.started, ledger_.started());
  totals_ += last_;
  totals_.asked += row.is_http ? last_.started : 0;
  totals_.answers += row.is_http ? last_.timed : 0;
  latest_.add(TrafficSums::of(last_), has_base ? share::fading(now - read_at_, kLatestMemory) : 0);
  if (last_.timed > 0) means_ms_ = {last_.mean_ms, means_ms_[0], means_ms_[1]};
  in_flight_ = row.in_flight;
  id_ = row.id;
  is_http_ = row.is_http;
  response_ms_ = row.response_ms;
  note_answers(now, last_.started - std::min(last_.started, last_.failures()), last_.has_answered);
  backlog_since_ = ledger_.waiting() > 0 ? earlier(backlog_since_, now) : kNever;
  if (last_.requests > 0) record(now);
  read_at_ = now;
}

void ServerTraffic::note_answers(Instant now, std::uint32_t started, bool has_answered) {
  if (has_answered) answered_at_ = now;
  if (started > 0) started_at_ = now;
  owed_ = has_answered || !is_http_ ? 0 : std::min(owed_ + started, kUnansweredMax);
  mute_since_ = owed_ >= kUnansweredRequestsMin ? earlier(mute_since_, now) : kNever;
  // Keep the count of unanswered requests for 1 s even if nothing is in flight, because the clients of a hung server
  // may have given up and be about to retry.
  if (has_answered || now - started_at_ >= (in_flight_ == 0 ? 1s : kUnansweredCountFor)) return forget_unanswered();
  unanswered_ = std::min(unanswered_ + started, kUnansweredMax);
  if (unanswered_ >= (is_http_ ? kUnansweredRequestsMin : kUnansweredConnectionsMin)) {
    waiting_since_ = earlier(waiting_since_, now);
  }
}

std::uint32_t ServerTraffic::quickest_ms() const { return *std::min_element(means_ms_.begin(), means_ms_.end()); }

Duration ServerTraffic::backlog_age(Instant now) const {
  return ledger_.waiting() >= kUnansweredRequestsMin ? now - earlier(backlog_since_, now) : Duration{};
}

void ServerTraffic::record(Instant now) {
  const Duration span = std::clamp<Duration>(now - read_at_, 1ms, kBucketTime);
  // The counters of an idle server are not polled, so the previous reading may be much older than the first request.
  if (recent(now).requests == 0) busy_since_ = now - std::min<Duration>(span, 1s);
  const std::uint64_t newest = bucket_number(now);
  const std::uint64_t fresh =
      std::min<std::uint64_t>(newest - bucket_number(std::exchange(recorded_at_, now)), kBuckets);
  for (std::uint64_t age = 0; age < fresh; ++age) buckets_[(newest + kBuckets - age) % kBuckets] = {};
  // If the time since the previous reading spans two buckets, split the counts between them proportionally.
  const auto before = static_cast<std::uint64_t>(to_ms(span - std::min(span, time_in_bucket(now))));
  const auto part = [&](std::uint32_t count) {
    return static_cast<std::uint32_t>(count * before / static_cast<std::uint64_t>(to_ms(span)));
  };
  Tally older, newer;
  std::uint32_t good = last_.requests;
  for (const auto kind : kBadEndings) {
    older.requests += older.*kind = part(last_.*kind);
    newer.*kind = last_.*kind - older.*kind;
    good -= last_.*kind;
  }
  older.requests += part(good);
  newer.requests = last_.requests - older.requests;
  for (const std::size_t age : {0U, 1U}) {
    const Tally& sum = recent_.add(now, age == 0 ? newer : older, age);
    buckets_[(newest + kBuckets - age) % kBuckets] = {sum.requests, sum.failures()};
  }
}

ServerTraffic::Bucket ServerTraffic::bucket(Instant now, std::size_t age) const {
  const std::uint64_t wanted = bucket_number(now) + kBuckets - age;
  const std::uint64_t newest = bucket_number(recorded_at_) + kBuckets;
  return wanted <= newest && newest - wanted < kBuckets ? buckets_[wanted % kBuckets] : Bucket{};
}

Duration ServerTraffic::recent_span(Instant now) const {
  return std::clamp<Duration>(now - busy_since_, 1s, kBucketTime + time_in_bucket(now));
}

bool ServerTraffic::is_failing(Instant now) const {
  const Tally tally = recent(now);
  const std::uint64_t failures = tally.failures();
  // Warn at a failure rate of 10%, but demand several failures, so that one or two at a quiet server do not count.
  return (failures >= 5 && failures * 10 >= tally.requests) || (failures >= 3 && failures * 2 >= tally.requests);
}

}  // namespace shoal::sidecar
