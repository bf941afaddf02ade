#include "sidecar/policy/outliers.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/backoff.h"

namespace shoal::sidecar {
namespace {

// With these thresholds, a server that fails every request is detected after 5 to 10 requests, and a server that fails
// 30% after about 40. In test/sim/ejection, a day of evenly spread errors raises no false alarm. Evidence is a
// log-likelihood ratio: chance reaches x about once in e^x tries.
constexpr share::Standard kFailing{
    .seen = {2, 0.1}, .proven = {}, .evidence_in_window = 9.5, .evidence_with_history = 19};
// Less evidence is needed if the peers have had no failures, because there is no background error rate to rule out.
constexpr share::Standard kFailingAlone{
    .seen = kFailing.seen, .proven = {}, .evidence_in_window = 7.5, .evidence_with_history = 14.5};
// Clients also abort requests to healthy servers, so the abort rate must exceed the peers' by 50 percentage points.
constexpr share::Standard kAborted{.seen = {1, 0.5}, .proven = {}, .evidence_in_window = 19, .bad_min = 10};
constexpr double kAbortsNewRequestsMin = 8;
// The test for slowness counts polls of HAProxy's counters instead of requests. A poll is slow if the server took
// kSlowdown times as long as its peers. By Markov's inequality, that can happen in up to 10% of a healthy server's
// polls. So the fraction of slow polls must be significantly above 10% (`proven`), and measure over 50% (`seen`).
constexpr share::Standard kSlower{.seen = {1, 0.5}, .proven = {1, 0.1}, .evidence_with_history = 14};
constexpr double kSlowdown = 10;
// A slow response is remembered for this long. If several servers have had one, long requests are normal for the
// service, so is_slow() does not report a server merely because its requests are overdue.
constexpr Duration kUnevenFor = 1min;
// Status reports show a server as slow or aborted for this long, so that the finding does not flicker between polls.
constexpr Duration kFindingLasts = 10s;
// If the backend balances by URL, all requests for a broken URL hit the same server, through no fault of that server.
// It then counts as an outlier only if it fails at least this fraction of its requests.
constexpr double kShareMinByUrl = 0.9;
// The test for failures restarts after this long, so that old requests do not dilute a new fault.
constexpr Duration kWindowMax = 5min;
// Past failures fade in this time. A much longer memory would let an outage that is over excuse a failing server.
constexpr Duration kHistoryFadesIn = 10s;

// health() reports errors if 8 of about the last 40 requests (20%) failed. With a much smaller sample, a few stray
// errors would be enough.
constexpr double kLatestRequests = 40;
constexpr double kLatestFailuresMin = 8;
constexpr double kShareForErrors = 0.2;
// If at least this fraction of a poll's requests failed, the server counts as failing everything.
constexpr double kShareForUseless = 0.8;

// A server stalls once it has not responded for one of these times, and for kStallResponseTimes times the usual
// response time. Shorter times would eject a server for a brief pause. The wait is shorter just after an ejection, when
// a hang is likely, and longer if no comparison with peers confirms the hang.
constexpr Duration kStallMin = 2s;
constexpr Duration kStallMinOnTrial = 500ms;
constexpr Duration kStallMinWithoutPeers = 5s;
constexpr int kStallResponseTimes = 10;
// An idle server counts as responsive for this long after its last response, so that a quiet backend still has peers to
// compare with.
constexpr Duration kAnswerCountsFor = 60s;

/// Raises the thresholds to allow for testing many servers, each of which could raise a false alarm (a Bonferroni
/// correction).
share::Standard for_one_of(std::uint32_t servers, share::Standard standard) {
  standard.evidence_in_window += std::log(servers);
  standard.evidence_with_history += std::log(servers);
  return standard;
}

double bound_requests(const ServerTraffic& traffic, const BackendSample& backend) {
  return backend.hashes_clients ? traffic.last().requests : traffic.last().bound;
}

StallEvidence::Sample requests_of(const ServerTraffic& traffic, const BackendSample& backend) {
  const bool is_hashed = backend.hashes_clients || backend.hashes_urls;
  return {is_hashed ? 0.0 : traffic.last().balanced, static_cast<double>(traffic.waiting())};
}

double log_pace_of(const ServerTraffic& traffic) {
  return std::log(std::max({1.0, traffic.latest().mean_ms(), static_cast<double>(traffic.response_ms())}));
}

Outcomes outcomes_of(const Tally& tally) {
  return {static_cast<double>(tally.requests), static_cast<double>(tally.failures())};
}

}  // namespace

void OutlierDetector::add_to(BackendSample& backend, Instant now, const ServerTraffic& traffic) const {
  backend.last = backend.last + outcomes_of(traffic.last());
  backend.history = backend.history + history_;
  ++backend.servers;
  const bool has_answered = traffic.answered_at() != kNever;
  if (traffic.unanswered() > 0) {
    ++backend.waiting;
  } else if (has_answered && now - traffic.answered_at() < kAnswerCountsFor) {
    ++backend.answering;
  }
  backend.timed += has_answered ? 1 : 0;
  backend.response_ms += has_answered ? traffic.response_ms() : 0;
  backend.log_pace += has_answered ? log_pace_of(traffic) : 0;
  backend.uneven += now < uneven_until_ ? 1 : 0;
  backend.aborts += traffic.last().aborts;
  backend.bound += bound_requests(traffic, backend);
  const StallEvidence::Sample own = requests_of(traffic, backend);
  backend.requests = {backend.requests.balanced + own.balanced, backend.requests.waiting + own.waiting};
}

Outlier OutlierDetector::judge(Instant now, const ServerTraffic& traffic, const BackendSample& backend,
                               bool is_on_trial) {
  const Outcomes last = outcomes_of(traffic.last());
  note_latest(now, last);
  peers_ = std::max(backend.servers, 2U) - 1;
  is_proven_ = fails(now, traffic, backend);
  history_ = history_ * share::fading(now - std::exchange(judged_at_, now), kHistoryFadesIn) + last;
  const Outlier slow = is_slow(now, traffic, backend) ? Outlier::kSlow : Outlier::kNo;
  const Outlier found = is_aborted(traffic, backend) ? Outlier::kAborts : slow;
  if (found != Outlier::kNo) {
    finding_ = found;
    found_at_ = now;
  }
  if (stalls(now, traffic, backend, is_on_trial)) return Outlier::kStalls;
  return is_proven_ ? Outlier::kFails : found;
}

Outlier OutlierDetector::finding(Instant now) const {
  const bool is_open = (finding_ == Outlier::kSlow ? slow_ : aborts_).is_open();
  return is_open && now - found_at_ < kFindingLasts ? finding_ : Outlier::kNo;
}

void OutlierDetector::note_latest(Instant now, const Outcomes& last) {
  if (last.requests == 0) return;
  latest_ = latest_.at_most(kLatestRequests) + last;
  failures_in_a_row_ = last.share() >= kShareForUseless ? failures_in_a_row_ + last.bad : 0;
  if (last.bad > 0) failed_at_ = now;
}

Health OutlierDetector::health(Instant now) const {
  if (is_stalled_) return Health::kUseless;
  if (now - failed_at_ > kHistoryFadesIn) return Health::kGood;
  if (failures_in_a_row_ >= kLatestFailuresMin) return Health::kUseless;
  return latest_.bad >= kLatestFailuresMin && latest_.share() >= kShareForErrors ? Health::kErrors : Health::kGood;
}

double OutlierDetector::failing_share(Instant now) const {
  const Health present = health(now);
  return present == Health::kUseless ? 1 : present == Health::kErrors ? latest_.share() : 0;
}

bool OutlierDetector::fails(Instant now, const ServerTraffic& traffic, const BackendSample& backend) {
  const Outcomes last = outcomes_of(traffic.last());
  // While a server also completes requests, its failures may be blamed on its sticky clients. In that case restart the
  // test sooner, so that old successes do not hide that the server has begun to fail everything.
  const bool has_excuse = is_proven_ && failures_.own().good() > 0;
  if ((is_proven_ && !blames_clients()) || !failures_.is_open() ||
      now - opened_at_ > (has_excuse ? kHistoryFadesIn : kWindowMax)) {
    failures_ = {};
    own_bound_ = peers_bound_ = 0;
    opened_at_ = now;
  }
  // If every newly started request failed, the successes in this poll began before the fault did. Discount them, so
  // that they do not dilute the failure rate.
  const double started = traffic.last().started;
  const bool overtakes = last.bad > 0 && last.bad == started && bound_requests(traffic, backend) == 0;
  const Outcomes own = overtakes ? Outcomes{std::max(started, last.good()), last.bad} : last;
  failures_.add(kFailing.seen, own, backend.last - last);
  own_bound_ += bound_requests(traffic, backend);
  peers_bound_ += backend.bound - bound_requests(traffic, backend);
  if (last.bad == 0 || (backend.hashes_urls && failures_.own().share() < kShareMinByUrl)) return false;
  const Outcomes usual = backend.history - history_ + backend.last - last;
  return failures_.is_worse(for_one_of(backend.servers, usual.bad < 0.01 ? kFailingAlone : kFailing), usual);
}

bool OutlierDetector::completes_little(const share::Comparison& window) const {
  // A healthy server may trail its peers by this many requests, because `balance random` may skip it for a while.
  constexpr double kByChance = 10;
  return 4 * window.own().good() + kByChance <= window.peers().good() / peers_;
}

bool OutlierDetector::may_blame_clients() const {
  return own_bound_ >= 0.8 * failures_.own().bad && !completes_little(failures_);
}

bool OutlierDetector::blames_clients() const {
  return may_blame_clients() && 2 * (own_bound_ - peers_bound_ / peers_) >= failures_.own().bad;
}

bool OutlierDetector::is_aborted(const ServerTraffic& traffic, const BackendSample& backend) {
  const Outcomes last{static_cast<double>(traffic.last().requests), static_cast<double>(traffic.last().aborts)};
  if (!aborts_.is_open()) given_ = 0;
  aborts_.add(kAborted.seen, last, Outcomes{backend.last.requests, backend.aborts} - last);
  // Aborts alone prove nothing. Clients normally end a stream by aborting it, and one server may have all the streams
  // because it is the oldest or has sticky clients. So also require that the server gets new requests and completes few
  // of them.
  const bool begins_responses = traffic.is_http() && traffic.last().has_answered;
  given_ += begins_responses ? requests_of(traffic, backend).balanced : traffic.last().started;
  if (last.bad == 0 || given_ < std::max(kAbortsNewRequestsMin, 2 * aborts_.own().good())) return false;
  return completes_little(aborts_) && aborts_.is_worse(for_one_of(backend.servers, kAborted), {});
}

bool OutlierDetector::is_slow(Instant now, const ServerTraffic& traffic, const BackendSample& backend) {
  const LedgerEntry& last = traffic.last();
  const auto waited_ms = static_cast<std::uint32_t>(backend.ejects_slow ? to_ms(traffic.backlog_age(now)) : 0);
  const std::uint32_t own_ms = std::max(last.mean_ms, waited_ms);
  const bool is_timed = traffic.answered_at() != kNever;
  const std::uint32_t timed_peers = backend.timed - (is_timed ? 1 : 0);
  bool is_late = own_ms > to_ms(backend.slow_above) && timed_peers > 0;
  if (is_late) {
    // Use the geometric mean of the peers' response times, which a second slow server barely affects.
    const double peers_ms = std::exp((backend.log_pace - (is_timed ? log_pace_of(traffic) : 0)) / timed_peers);
    is_late = own_ms > kSlowdown * peers_ms;
    own_ms_ = is_late ? own_ms : own_ms_;
    peers_ms_ = is_late ? static_cast<std::uint32_t>(peers_ms) : peers_ms_;
  }
  if (last.timed == 0) {
    // The server has sent no response since the last poll. If its requests are overdue and few peers have long
    // requests, call it slow at once instead of waiting for several slow responses.
    const std::uint32_t uneven_peers = backend.uneven - (now < uneven_until_ ? 1 : 0);
    return is_late && 4 * uneven_peers < peers_ && backend.answering >= backend.waiting;
  }
  if (is_late) uneven_until_ = now + kUnevenFor;
  // Count the whole poll as one observation, because a single long request can make its mean slow.
  slow_.add(kSlower.seen, {1, is_late ? 1.0 : 0.0}, {backend.last.requests > last.requests ? 100.0 : 0.0, 0});
  return is_late && slow_.is_worse(for_one_of(backend.servers, kSlower), {});
}

bool OutlierDetector::stalls(Instant now, const ServerTraffic& traffic, const BackendSample& backend,
                             bool is_on_trial) {
  is_stalled_ = false;
  const StallEvidence::Sample own = requests_of(traffic, backend);
  stall_.add(now, traffic, own, {backend.requests.balanced - own.balanced, backend.requests.waiting - own.waiting});
  if (traffic.waiting_since() == kNever) return false;
  const Duration waited = now - traffic.waiting_since();
  const std::chrono::milliseconds usual(backend.response_ms / std::max(backend.timed, 1U));
  if (waited < usual * kStallResponseTimes) return false;
  const bool hangs =
      stall_.is_worse_than_peers(is_on_trial) || stall_.has_stopped_answering() || (is_on_trial && stall_.looks_hung());
  const bool is_outlier =
      hangs && backend.answering >= backend.waiting && waited >= (is_on_trial ? kStallMinOnTrial : kStallMin);
  // Only an HTTP server can count as stalled without being worse than its peers. In TCP mode, connections that stay
  // open on every server are probably just long-lived.
  is_stalled_ = is_outlier || (traffic.is_http() && waited >= kStallMinWithoutPeers && stall_.looks_hung());
  return is_outlier;
}

void EjectionPause::begin(Instant now, Rng& rng, Duration least) {
  if (now < until) return;
  const bool is_soon = now - until < Ejection::kForgetOneAfter;
  length = std::clamp(is_soon ? 2 * length : Duration{}, least, Ejection::kLongestPause);
  until = now + length + rng.below(length / 4);
}

OutlierFacts OutlierFacts::of(Outlier cause, const OutlierDetector& seen, const ServerTraffic& traffic) {
  const share::Comparison& window = cause == Outlier::kAborts ? seen.aborts() : seen.failures();
  const Outcomes unanswered{static_cast<double>(traffic.unanswered()), 0};
  return {cause, cause == Outlier::kStalls ? unanswered : window.own(), window.peers(), seen.own_ms(), seen.peers_ms()};
}

void Ejection::begin(Instant now, Rng& rng, std::uint32_t level_min) {
  constexpr std::uint32_t kLevelMax = 6;
  level_ = std::clamp(level(now) + (is_pardoned_ ? 0 : 1), level_min, kLevelMax);
  is_pardoned_ = is_lifted_ = false;
  const Duration pause = wait_after(level_ - 1, kFirstPause, kLongestPause);
  until_ = now + pause + rng.below(pause / 4);
}

void Ejection::end(Instant now) {
  until_ = kNever;
  ended_at_ = now;
}

void Ejection::pardon(Instant began_at) {
  is_pardoned_ = true;
  if (is_active() && level_ > 1) until_ = earlier(until_, began_at + kFirstPause);
}

void Ejection::lift(Instant now) {
  until_ = now;
  level_ = 1;
  is_pardoned_ = is_lifted_ = true;
}

std::uint32_t Ejection::level(Instant now) const {
  const std::int64_t forgotten = is_active() ? 0 : (now - ended_at_) / kForgetOneAfter;
  return level_ - static_cast<std::uint32_t>(std::min<std::int64_t>(level_, forgotten));
}

}  // namespace shoal::sidecar
