#include "share/comparison.h"

#include <algorithm>
#include <cmath>

namespace shoal::share {
namespace {

// The servers under test (`own`) are compared with other servers (`peers`). Above this log-likelihood ratio, the peers
// are doing worse than usual, so their history is not used as the baseline. Chance reaches it about once in 7 tries
// (e^2).
constexpr double kEvidenceOfChange = 2;
// Above this log-likelihood ratio, an improvement in the latest requests counts as a recovery. Chance reaches it about
// once in 400 tries (e^6).
constexpr double kEvidenceOfRecovery = 6;

double log_likelihood(const Outcomes& outcomes) {
  const auto term = [](double x) { return x > 1e-9 ? x * std::log(x) : 0; };
  return term(outcomes.bad) + term(outcomes.good()) - term(outcomes.requests);
}

}  // namespace

double log_likelihood_ratio(const Outcomes& a, const Outcomes& b) {
  return log_likelihood(a) + log_likelihood(b) - log_likelihood(a + b);
}

double Margin::above(double share) const {
  const double tolerated = std::min(1.0, share * odds / (1 - share + share * odds) + points);
  return tolerated + (1 - tolerated) * lost;
}

double Margin::evidence(const Outcomes& own, const Outcomes& peers) const {
  const double tolerated = above(peers.share());
  return own.share() > tolerated ? log_likelihood_ratio(own, {peers.requests, peers.requests * tolerated}) : 0;
}

void Comparison::add(const Margin& seen, const Outcomes& own, const Outcomes& peers, Duration span, Duration recovery) {
  if (!is_open() && own.bad == 0) return;
  own_ = own_ + own;
  peers_ = peers_ + peers;
  better_tail_ = better_tail_ + own;
  if (2 * better_tail_.share() >= own_.share()) better_tail_ = {};
  if (own.requests > 0) better_for_ = better_tail_.requests > 0 ? better_for_ + span : Duration{};
  const double tolerated = seen.above(peers_.share());
  const double excess = own.bad - own.requests * tolerated;
  excess_ += excess;
  excess_squares_ += excess * excess / seconds_of(std::max<Duration>(span, 1ms));
  const bool has_recovered = better_tail_.requests > 0 && better_for_ >= recovery &&
                             log_likelihood_ratio(own_ - better_tail_, better_tail_) > kEvidenceOfRecovery;
  if (has_recovered || own_.share() <= tolerated) *this = {};
}

bool Comparison::is_worse(const Standard& standard, const Outcomes& usual) const {
  if (better_tail_.requests > 0 || own_.bad < standard.bad_min) return false;
  // excess_^2 / excess_squares_ estimates how many seconds the failures have lasted. The 0.99 allows for rounding.
  if (std::max(0.0, excess_) * excess_ < 0.99 * seconds_of(standard.lasting) * excess_squares_) return false;
  const bool have_changed = Margin{}.evidence(peers_, usual) > kEvidenceOfChange;
  const Outcomes& longer = usual.requests > peers_.requests && !have_changed ? usual : peers_;
  return own_.share() > standard.seen.above(longer.share()) &&
         log_likelihood_ratio(own_, peers_) >= standard.evidence_in_window &&
         standard.proven.evidence(own_, longer) >= standard.evidence_with_history;
}

}  // namespace shoal::share
