#include "sidecar/policy/outliers.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace shoal::sidecar {
namespace {

// Evidence is a log-likelihood ratio: chance alone reaches x about once in e^x tries. To the first two the logarithm of
// the number of servers is added, since each of them is tested.
constexpr double kEvidenceInWindow = 9.5;    // It fails more than its peers have in the same time,
constexpr double kEvidenceWithHistory = 19;  // and more than they have lately, where that is the larger sample.
constexpr double kEvidenceOfChange = 2;      // The peers fail more than they used to.
constexpr double kEvidenceOfRecovery = 6;    // Its latest requests fail less than the rest of its window.
constexpr double kFailuresMin = 5;
constexpr double kExcessShareMin = 0.1;
constexpr double kOddsRatioMin = 3;
constexpr double kShareMinByUrl = 0.9;
constexpr Duration kWindowMax = 5min;
constexpr Duration kHistoryFadesIn = 10s;

constexpr double kLatestRequests = 40;
constexpr double kLatestFailuresMin = 8;
constexpr double kShareForErrors = 0.2;
constexpr double kShareForUseless = 0.8;  // Of one reading, in which some requests have only begun.

constexpr Duration kStallMin = 2s;
constexpr Duration kStallMinOnTrial = 500ms;
constexpr Duration kStallMinWithoutPeers = 5s;
constexpr int kStallResponseTimes = 10;
constexpr Duration kAnswerCountsFor = 60s;

double log_likelihood(const Outcomes& outcomes) {
  const auto term = [](double x) { return x > 1e-9 ? x * std::log(x) : 0; };
  return term(outcomes.failures) + term(outcomes.requests - outcomes.failures) - term(outcomes.requests);
}

bool is_much_worse(const Outcomes& own, const Outcomes& peers) {
  const double p = own.share();
  const double q = peers.share();
  return p >= q + kExcessShareMin && p * (1 - q) >= kOddsRatioMin * q * (1 - p);
}

Outcomes outcomes_of(const Tally& tally) {
  return {static_cast<double>(tally.requests), static_cast<double>(tally.failures())};
}

}  // namespace

double log_likelihood_ratio(const Outcomes& a, const Outcomes& b) {
  return log_likelihood(a) + log_likelihood(b) - log_likelihood(a + b);
}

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
}

Outlier OutlierDetector::judge(Instant now, const ServerTraffic& traffic, const BackendSample& backend,
                               bool is_on_trial) {
  const Outcomes last = outcomes_of(traffic.last());
  note_latest(now, last);
  extend_window(now, last, backend.last - last);
  is_proven_ = fails(last, backend);
  const Duration elapsed = now - std::exchange(judged_at_, now);
  const double kept =
      static_cast<double>(kHistoryFadesIn.count()) / static_cast<double>((kHistoryFadesIn + elapsed).count());
  history_ = Outcomes{history_.requests * kept, history_.failures * kept} + last;
  if (stalls(now, traffic, backend, is_on_trial)) return Outlier::kStalls;
  return is_proven_ ? Outlier::kFails : Outlier::kNo;
}

void OutlierDetector::note_latest(Instant now, const Outcomes& last) {
  if (last.requests == 0) return;
  const double kept = std::min(1.0, kLatestRequests / std::max(1.0, latest_.requests));
  latest_ = Outcomes{latest_.requests * kept, latest_.failures * kept} + last;
  failures_in_a_row_ = last.share() >= kShareForUseless ? failures_in_a_row_ + last.failures : 0;
  if (last.failures > 0) failed_at_ = now;
}

Health OutlierDetector::health(Instant now) const {
  if (is_stalled_) return Health::kUseless;
  if (now - failed_at_ > kHistoryFadesIn) return Health::kGood;
  if (failures_in_a_row_ >= kLatestFailuresMin) return Health::kUseless;
  return latest_.failures >= kLatestFailuresMin && latest_.share() >= kShareForErrors ? Health::kErrors : Health::kGood;
}

void OutlierDetector::extend_window(Instant now, const Outcomes& last, const Outcomes& peers_last) {
  if (std::exchange(is_proven_, false) || own_.failures == 0 || now - opened_at_ > kWindowMax) {
    own_ = peers_ = better_tail_ = {};
    opened_at_ = now;
  }
  own_ = own_ + last;
  peers_ = peers_ + peers_last;
  better_tail_ = better_tail_ + last;
  if (2 * better_tail_.share() >= own_.share()) better_tail_ = {};
  const bool has_recovered =
      better_tail_.requests > 0 && log_likelihood_ratio(own_ - better_tail_, better_tail_) > kEvidenceOfRecovery;
  if (has_recovered || !is_much_worse(own_, peers_)) own_ = {};
}

bool OutlierDetector::fails(const Outcomes& last, const BackendSample& backend) const {
  if (last.failures == 0 || better_tail_.requests > 0 || own_.failures < kFailuresMin) return false;
  if (backend.hashes_urls && own_.share() < kShareMinByUrl) return false;
  const Outcomes history = backend.history - history_ + backend.last - last;
  // Their past does not speak for peers that fail more now.
  const bool have_changed =
      peers_.share() > history.share() && log_likelihood_ratio(peers_, history) > kEvidenceOfChange;
  const Outcomes& longer = history.requests > peers_.requests && !have_changed ? history : peers_;
  const double margin = std::log(backend.servers);
  return is_much_worse(own_, longer) && log_likelihood_ratio(own_, peers_) >= kEvidenceInWindow + margin &&
         log_likelihood_ratio(own_, longer) >= kEvidenceWithHistory + margin;
}

bool OutlierDetector::stalls(Instant now, const ServerTraffic& traffic, const BackendSample& backend,
                             bool is_on_trial) {
  is_stalled_ = false;
  if (traffic.waiting_since() == kNever) return false;
  const Duration waited = now - traffic.waiting_since();
  const std::chrono::milliseconds usual(backend.response_ms / std::max(backend.timed, 1U));
  if (waited < usual * kStallResponseTimes) return false;
  const bool is_outlier =
      backend.answering >= backend.waiting && waited >= (is_on_trial ? kStallMinOnTrial : kStallMin);
  // Connections that stay open are a fault only beside peers that close theirs.
  is_stalled_ = is_outlier || (traffic.is_http() && waited >= kStallMinWithoutPeers);
  return is_outlier;
}

void Ejection::begin(Instant now, Rng& rng) {
  constexpr std::uint32_t kLevelMax = 6;
  level_ = std::min(level(now) + 1, kLevelMax);
  const Duration pause = std::min(kFirstPause * (1 << (level_ - 1)), kLongestPause);
  until_ = now + pause + rng.below(pause / 4);
}

void Ejection::end(Instant now) {
  until_ = kNever;
  ended_at_ = now;
}

std::uint32_t Ejection::level(Instant now) const {
  const std::int64_t forgotten = is_active() ? 0 : (now - ended_at_) / kForgetOneAfter;
  return level_ - static_cast<std::uint32_t>(std::min<std::int64_t>(level_, forgotten));
}

}  // namespace shoal::sidecar
