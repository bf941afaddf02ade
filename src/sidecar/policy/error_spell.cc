#include "sidecar/policy/error_spell.h"

#include <algorithm>
#include <utility>

namespace shoal::sidecar {
namespace {

// A healthy service may fail one request in this many.
constexpr std::uint64_t kRequestsPerUsualFailure = 200;
// A spell needs this many failures beyond the usual ones, so that a crash or two do not mark a quiet site.
constexpr std::uint64_t kExcessFailuresMin = 3;
// A spell ends after this time without a failure, because a site without clients never has a run of successes.
constexpr Duration kSpellLapsesAfter = 5min;
// Failures show that a service is down for as long again as they have lasted, and at least for this time. A scanner's
// short burst at a quiet site thus does not outlast the delay of an alert.
constexpr Duration kOutageShowsFor = 20s;

/// Returns true if `run` equal outcomes in a row are unlikely, given that `hits` of `tries` earlier ones were the same.
bool is_unlikely_run(std::uint64_t run, std::uint64_t hits, std::uint64_t tries) {
  constexpr double kUnlikely = 0.001;
  double chance = 1;
  for (double factor = static_cast<double>(hits + 1) / static_cast<double>(tries + 2); run > 0; run /= 2) {
    if (run % 2 == 1) chance *= factor;
    factor *= factor;
  }
  return chance < kUnlikely;
}

}  // namespace

void ErrorSpell::add(Instant now, std::uint64_t successes, std::uint64_t failures) {
  if (now - failed_at_ >= kSpellLapsesAfter) *this = {};
  successes_in_a_row_ += successes;
  failures_in_a_row_ = successes > 0 ? 0 : failures_in_a_row_ + failures;
  if (failures > 0) {
    if (failures_ == 0) began_at_ = now;
    successes_ += std::exchange(successes_in_a_row_, 0);
    failures_ += failures;
    failed_at_ = now;
    counts_ = counts_ || failures_ >= kExcessFailuresMin + requests() / kRequestsPerUsualFailure;
  }
  if (is_over()) *this = {};
}

bool ErrorSpell::is_over() const {
  if (!counts_) return requests() >= failures_ * kRequestsPerUsualFailure;
  return is_unlikely_run(successes_in_a_row_, successes_, successes_ + failures_);
}

ErrorSpell::Level ErrorSpell::level(Instant now) const {
  if (!counts_ || now - failed_at_ >= kSpellLapsesAfter) return Level::kNone;
  const bool is_stale = now - failed_at_ > std::max(kOutageShowsFor, failed_at_ - began_at_);
  if (is_stale || failures_in_a_row_ < kExcessFailuresMin) return Level::kSome;
  const std::uint64_t earlier_failures = failures_ - failures_in_a_row_;
  const bool all_fail =
      successes_ == 0 || is_unlikely_run(failures_in_a_row_, earlier_failures, earlier_failures + successes_);
  return all_fail ? Level::kAll : Level::kSome;
}

}  // namespace shoal::sidecar
