#include "sidecar/policy/traffic.h"

#include <algorithm>
#include <utility>

namespace shoal::sidecar {
namespace {

constexpr std::uint32_t kUnansweredRequestsMin = 3;
constexpr std::uint32_t kUnansweredConnectionsMin = 8;  // A client may just be filling its connection pool.
constexpr Duration kUnansweredCountFor = 60s;
constexpr std::uint64_t kGrowthMax = 1 << 24;  // In one reading: sums of these do not overflow.

std::uint32_t growth(std::uint64_t from, std::uint64_t to) {
  return static_cast<std::uint32_t>(std::min(to - std::min(from, to), kGrowthMax));
}

bool has_restarted(const haproxy::Totals& from, const haproxy::Totals& to) {
  return to.started < from.started || to.answered < from.answered || to.status_5xx < from.status_5xx ||
         to.broken < from.broken || to.retries < from.retries || to.redispatches < from.redispatches;
}

Duration time_in_bucket(Instant at) { return at.time_since_epoch() % ServerTraffic::kBucketTime; }

}  // namespace

void ServerTraffic::on_added(Instant now) {
  on_process_replaced();
  read_at_ = now;
}

void ServerTraffic::on_process_replaced() {
  totals_ = {};
  in_flight_ = 0;
  id_ = 0;
  read_at_ = kNever;
  forget_unanswered();
}

void ServerTraffic::forget_unanswered() {
  unanswered_ = 0;
  waiting_since_ = kNever;
}

void ServerTraffic::on_counters(Instant now, const haproxy::CountRow& row) {
  const bool has_base = read_at_ != kNever && (id_ == 0 || id_ == row.id);
  const haproxy::Totals& to = row.totals;
  const haproxy::Totals from = !has_base ? to : has_restarted(totals_, to) ? haproxy::Totals{} : totals_;
  const std::uint32_t started = growth(from.started, to.started);
  const std::uint32_t status_5xx = growth(from.status_5xx, to.status_5xx);
  last_.errors = status_5xx + growth(from.broken, to.broken);
  last_.retries = std::max(growth(from.retries, to.retries), growth(from.redispatches, to.redispatches));
  std::uint32_t good = growth(from.answered, to.answered);
  if (!row.is_http && has_base) good = growth(row.in_flight + last_.failures(), in_flight_ + started);
  last_.requests = good + last_.failures();

  totals_ = to;
  in_flight_ = row.in_flight;
  id_ = row.id;
  is_http_ = row.is_http;
  response_ms_ = row.response_ms;
  // Of a failure in TCP mode, or one that was retried, it is not known whether the server has said anything.
  note_answers(now, started - std::min(started, last_.failures()), good + status_5xx > 0);
  if (last_.requests > 0) record(now);
  read_at_ = now;
}

void ServerTraffic::note_answers(Instant now, std::uint32_t started, bool has_answered) {
  if (has_answered) answered_at_ = now;
  if (started > 0) started_at_ = now;
  // Clients that give up leave nothing in flight for a moment.
  if (has_answered || now - started_at_ >= (in_flight_ == 0 ? 1s : kUnansweredCountFor)) return forget_unanswered();
  unanswered_ = growth(0, std::uint64_t{unanswered_} + started);
  if (unanswered_ >= (is_http_ ? kUnansweredRequestsMin : kUnansweredConnectionsMin)) {
    waiting_since_ = earlier(waiting_since_, now);
  }
}

void ServerTraffic::record(Instant now) {
  const Duration span = std::clamp<Duration>(now - read_at_, 1ms, kBucketTime);
  // A server without traffic is not read, so its last reading may be long before its first request.
  if (recent(now).requests == 0) busy_since_ = now - std::min<Duration>(span, 1s);
  const std::uint64_t newest = bucket_number(now);
  const std::uint64_t fresh =
      std::min<std::uint64_t>(newest - bucket_number(std::exchange(recorded_at_, now)), kBuckets);
  for (std::uint64_t age = 0; age < fresh; ++age) buckets_[(newest + kBuckets - age) % kBuckets] = {};
  // The part of the span that lies in the bucket before goes there.
  const auto before = static_cast<std::uint64_t>(to_ms(span - std::min(span, time_in_bucket(now))));
  const auto part = [&](std::uint32_t count) {
    return static_cast<std::uint32_t>(count * before / static_cast<std::uint64_t>(to_ms(span)));
  };
  Tally older{0, part(last_.errors), part(last_.retries)};
  older.requests = older.failures() + part(last_.requests - last_.failures());
  buckets_[(newest + kBuckets - 1) % kBuckets] += older;
  buckets_[newest % kBuckets] +=
      {last_.requests - older.requests, last_.errors - older.errors, last_.retries - older.retries};
}

Tally ServerTraffic::bucket(Instant now, std::size_t age) const {
  const std::uint64_t wanted = bucket_number(now) + kBuckets - age;
  const std::uint64_t newest = bucket_number(recorded_at_) + kBuckets;
  return wanted <= newest && newest - wanted < kBuckets ? buckets_[wanted % kBuckets] : Tally{};
}

Duration ServerTraffic::recent_span(Instant now) const {
  return std::clamp<Duration>(now - busy_since_, 1s, kBucketTime + time_in_bucket(now));
}

bool ServerTraffic::is_failing(Instant now) const {
  const Tally tally = recent(now);
  const std::uint64_t failures = tally.failures();
  return (failures >= 5 && failures * 10 >= tally.requests) || (failures >= 3 && failures * 2 >= tally.requests);
}

}  // namespace shoal::sidecar
