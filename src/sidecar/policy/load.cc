#include "sidecar/policy/load.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace shoal::sidecar {
namespace {

// The baseline is a decaying sum of the backend's normal traffic.
// Keeping 90% of it every 2 s makes it cover about 20 s.
constexpr Duration kShiftEvery = 2s;
constexpr double kKeptAtShift = 0.9;
// Worse traffic enters the baseline after this long. Much sooner, an overload would pass for normal. Without a limit, a
// lasting change in the service would look like an overload forever.
constexpr Duration kWorseBecomesUsual = 5min;
// A baseline without failures is treated as having at least this many requests, so that new failures are significant
// even in a quiet backend.
constexpr double kSpotlessRequests = 500;
// A decaying count below this value is treated as zero. A count of one request falls this low in 1 to 2 s.
constexpr double kRecent = 0.3;
// It takes this many waiting requests to make a queue, because one or two may just be long requests.
constexpr double kQueuedMin = 3;
// To count as a queue, the requests in flight must exceed their usual number by this many standard deviations. With the
// chaos test's mix of requests, this threshold and the `stays_slow` condition below together cut false overloads from
// 392 to 24 in 1,000.
constexpr double kDeviationsByChance = 4;

bool fails_more(const TrafficSums& sums, const TrafficSums& usual) {
  // This is a log-likelihood ratio, which chance reaches about once in 20 tries. It can be low, because a false alarm
  // only keeps a few seconds out of the baseline.
  constexpr double kEvidence = 3;
  const auto has_more = [&](double TrafficSums::*bad) {
    return sums.*bad >= 2 &&
           share::Margin{1.5, 0}.evidence({sums.requests, sums.*bad}, {usual.requests, usual.*bad}) > kEvidence;
  };
  return has_more(&TrafficSums::failures) || has_more(&TrafficSums::refusals);
}

bool is_slower(const TrafficSums& sums, const TrafficSums& usual) {
  return usual.timed >= 20 && sums.mean_ms() > 2 * usual.mean_ms() + 50;
}

}  // namespace

void UsualLoad::add(Instant now, const TrafficSums& sums, std::uint64_t queued) {
  queued_ = queued;
  if (now >= shift_at_ && sums.requests > 0) {
    shift_at_ = now + kShiftEvery;
    const TrafficSums oldest = std::exchange(previous_, std::exchange(newest_, {}));
    // Check the following period too, because failures that begin at the very end of `oldest` barely show in its
    // totals.
    const bool has_failed = fails_more(oldest, usual_) || fails_more(previous_, usual_);
    // Exclude slow periods from the baseline only if they are consecutive. Isolated slow periods are normal if some
    // requests are long, and excluding them would make the baseline far too fast.
    const bool stays_slow = is_slower(oldest, usual_) && (is_slower(previous_, usual_) || worse_for_ > Duration{});
    const bool is_worse = has_failed || stays_slow;
    worse_for_ = is_worse ? worse_for_ + kShiftEvery : Duration{};
    if (!is_worse || worse_for_ > kWorseBecomesUsual) usual_.add(oldest, kKeptAtShift);
  }
  newest_.add(sums);
}

double UsualLoad::response_ms() const {
  return (usual_.timed > 0 ? usual_ : previous_.timed > 0 ? previous_ : newest_).mean_ms();
}

void GroupLoad::add(const ServerTraffic& server) {
  const TrafficSums& latest = server.latest();
  if (latest.requests < kRecent && server.in_flight() == 0) return;
  sums_.add(latest);
  ++servers_;
  // Count a server only if it is clearly above the usual failure rate. Otherwise one bad server, plus ordinary failures
  // on its peers, would look like an overload of the whole group.
  const auto is_marked = [&](double TrafficSums::*bad) {
    const double usual = usual_.sums().*bad / std::max(usual_.sums().requests, 1.0);
    return latest.*bad >= std::max(kRecent, latest.requests * (usual + limits_.points / 2));
  };
  failing_ += is_marked(&TrafficSums::failures) ? 1 : 0;
  refusing_ += is_marked(&TrafficSums::refusals) ? 1 : 0;
  const double limit_ms = 2 * usual_.response_ms() + static_cast<double>(to_ms(limits_.delay));
  // To tell a queue from one long request, require both a sustained delay and many requests in flight.
  const bool is_delayed = latest.mean_ms() > limit_ms / 2 && server.last().mean_ms > limit_ms;
  // With low traffic and some long requests, up to `by_chance` requests can be in flight without any queue. Require
  // that many only while some requests are still quick. If all are slow, there probably is a queue, and a server with a
  // small queue limit might never reach `by_chance`.
  const double usual_in_flight = latest.requests * usual_.response_ms() / 1000;
  const double by_chance = usual_in_flight + kDeviationsByChance * std::sqrt(usual_in_flight);
  const bool has_quick_ones = server.quickest_ms() <= limit_ms / 2;
  const double queue = std::max({kQueuedMin, latest.requests * limit_ms / 2000, has_quick_ones ? by_chance : 0});
  queueing_ += is_delayed && static_cast<double>(server.in_flight()) >= queue ? 1 : 0;
}

bool GroupLoad::is_overloaded(const TrafficSums& lately) const {
  const TrafficSums& usual = usual_.sums();
  const auto is_worse = [this](const share::Outcomes& now, const share::Outcomes& before) {
    return now.bad > 2 && now.share() > before.share() + limits_.points &&
           share::Margin{1.5, 0}.evidence(now, before) >= limits_.evidence;
  };
  const double requests = usual.failures < kRecent ? std::max(usual.requests, kSpotlessRequests) : usual.requests;
  for (const TrafficSums& sums : {sums_, lately}) {
    if (2 * failing_ > servers_ && is_worse({sums.requests, sums.failures}, {requests, usual.failures})) return true;
    if (2 * refusing_ > servers_ && is_worse({sums.requests, sums.refusals}, {usual.requests, usual.refusals}))
      return true;
  }
  const double queue = std::max(kQueuedMin, sums_.requests * share::seconds_of(limits_.delay));
  return 2 * queueing_ > servers_ || (servers_ > 0 && static_cast<double>(usual_.queued()) > queue);
}

}  // namespace shoal::sidecar
