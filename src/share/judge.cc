#include "share/judge.h"

#include <algorithm>
#include <cmath>

namespace shoal::share {
namespace {

constexpr double kToleratedOdds = 1.5;
constexpr double kToleratedPoints = 0.01;
constexpr double kToleratedSkew = 1.25;
/// The alternatives, as factors on the odds that are tolerated.
constexpr std::array<double, 3> kEffects = {1.5, 4, 16};
/// A log likelihood ratio: e^14 is 1.2 million, to be divided among the alternatives.
constexpr double kAlarm = 14;
constexpr double kDoubt = 0.25;  // Of an alarm.
constexpr double kTrialsPerSecond = 50;
constexpr double kSecondsToAlarm = 5;
constexpr double kSecondsToAlarmAlone = 20;
constexpr Duration kSampleSpanMax = 2s;  // The failures of a longer sample may all be of one moment.
constexpr double kBaselineMarginMax = 0.05;
/// Without a control, this part of a long stretch may be outages that would have hit the old side too.
constexpr double kUnseenOutages = 0.12;

double with_odds(double chance, double factor) { return chance * factor / (1 - chance + chance * factor); }

/// The old side's rate may be this high, given how few requests it has had.
double upper_rate(const Counts& counts) {
  const double margin =
      (1 + 2 * std::sqrt(static_cast<double>(counts.failures))) / static_cast<double>(counts.requests + 1);
  return std::min(1.0, counts.error_rate() + std::min(margin, kBaselineMarginMax));
}

struct Trials {
  std::uint64_t all;
  std::uint64_t hits;
  double chance;  // Of a hit, at most, if all is well.
};

/// Scaling a log likelihood ratio down, or capping it, only makes false alarms rarer.
void weigh(std::array<double, 3>& evidence, const Trials& trials, double seconds, double seconds_to_alarm) {
  if (trials.all == 0) return;
  const auto all = static_cast<double>(trials.all);
  const double weight = std::min(1.0, kTrialsPerSecond * seconds / all);
  for (std::size_t i = 0; i < kEffects.size(); ++i) {
    const double ratio = static_cast<double>(trials.hits) * std::log(kEffects[i]) -
                         all * std::log(1 - trials.chance + trials.chance * kEffects[i]);
    const double gain = std::min(weight * ratio, kAlarm * seconds / seconds_to_alarm);
    // The ceiling lets one test forget soon what the other has not confirmed.
    evidence[i] = std::clamp(evidence[i] + gain, 0.0, 1.5 * kAlarm);
  }
}

}  // namespace

double tolerated_rate(double old_rate) { return std::min(1.0, with_odds(old_rate, kToleratedOdds) + kToleratedPoints); }

void Judge::add(const SideCounts& sample, Duration span, bool has_control) {
  const Counts& fresh = sample.new_side;
  const Counts& old = sample.old_side;
  // What was gathered with a control may be an outage of both sides.
  if (has_control_ && !has_control) excess_ = {};
  has_control_ = has_control;
  baseline_ += old;
  if (fresh.requests == 0) return;
  const double seconds = static_cast<double>(to_ms(std::min(span, kSampleSpanMax))) / 1000;
  const double old_rate = std::max(upper_rate(baseline_), has_control ? 0 : old.error_rate());
  weigh(excess_, {fresh.requests, fresh.failures, tolerated_rate(old_rate)}, seconds,
        has_control ? kSecondsToAlarm : kSecondsToAlarmAlone);
  const double part = static_cast<double>(fresh.requests) / static_cast<double>(fresh.requests + old.requests);
  weigh(skew_, {fresh.failures + old.failures, fresh.failures, with_odds(part, kToleratedSkew)}, seconds,
        kSecondsToAlarm);
}

double Judge::strength() const {
  const double excess = *std::max_element(excess_.begin(), excess_.end());
  const double skew = *std::max_element(skew_.begin(), skew_.end());
  return (has_control_ ? std::min(excess, skew) : excess) / kAlarm;
}

bool Judge::is_clearly_worse() const { return strength() >= 1; }

bool Judge::is_in_doubt() const { return strength() >= kDoubt; }

bool Judge::tolerates(const SideCounts& counts) const {
  const double old_rate = std::max(baseline_.error_rate(), counts.old_side.error_rate());
  return counts.new_side.error_rate() <= tolerated_rate(old_rate);
}

bool Judge::rejects(const SideCounts& counts) const {
  const double old_rate = std::max(upper_rate(baseline_), counts.old_side.error_rate());
  const double rate = tolerated_rate(old_rate) + (has_control_ ? 0 : kUnseenOutages);
  const double tolerated = rate * static_cast<double>(counts.new_side.requests);
  return static_cast<double>(counts.new_side.failures) > tolerated + 2 * std::sqrt(tolerated + 1);
}

}  // namespace shoal::share
