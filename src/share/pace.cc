#include "share/pace.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace shoal::share {
namespace {

// The request rate is averaged over a short time, because it must follow each step of a rollout. The old version's
// usual response time is averaged for longer, so that a few slow requests barely move it.
constexpr Duration kRateMemory = 5s;
constexpr Duration kUsualTimeMemory = 1min;
// Responses from before the rollout count as at most this many, so that fresh measurements soon outweigh them.
constexpr double kEarlierResponsesMax = 200;
// The new version's response time is smoothed over about this many responses, so that one response, however slow, does
// not make the version count as slow.
constexpr double kResponsesSmoothed = 4;
// Requests in flight are evidence of slowness only if there are at least this many, because a few may just be long
// downloads.
constexpr double kInFlightMin = 5;
// A version can count as stalled only with this many requests in flight, because one or two may just be long.
constexpr std::uint64_t kStalledRequestsMin = 3;
// A version is "stalled" once it has completed no request for 20 times the usual request duration, and "silent" after 5
// times. A stall causes a rollback, so it needs more certainty than silence, which only suggests an outage.
constexpr double kStalledResponseTimes = 20;
constexpr double kSilentResponseTimes = 5;
// At least this many requests are needed to estimate the usual request duration.
constexpr double kSilentHistoryMin = 20;
// If requests usually take this long, a rollout step counts open requests too, because too few might finish in time.
constexpr double kLongRequestSeconds = 10;

bool is_side_stalled(const Counts& ended, std::uint64_t in_flight) {
  return ended.requests <= ended.failures + ended.aborts && in_flight >= kStalledRequestsMin;
}

}  // namespace

void Pace::Times::add(const Counts& counts, std::uint64_t now_in_flight, Duration span) {
  const double before = std::exchange(in_flight, static_cast<double>(now_in_flight));
  ended = static_cast<double>(counts.requests);
  requests = ended + std::max(0.0, in_flight - before);
  const double present_rate = std::max(0.0, ended + in_flight - before) / seconds_of(std::max<Duration>(span, 1s));
  rate += (present_rate - rate) * (1 - fading(span, kRateMemory));
  until_head = static_cast<double>(counts.response_ms()) / 1000;
  // Estimate the request duration by Little's law. `present_rate` is included because the smoothed `rate` lags when the
  // rollout shifts more traffic to these tasks.
  whole = in_flight / std::max({rate, present_rate / 2, 0.01});
  silent_for = is_side_stalled(counts, now_in_flight) ? silent_for + span : Duration{};
}

void Pace::Mean::add(double more_sum, double more_count, Duration span) {
  const double kept = more_count > 0 ? fading(span, kUsualTimeMemory) : 1;
  sum = sum * kept + more_sum;
  count = count * kept + more_count;
}

Pace::Pace(const Counts& earlier) {
  const double responses = std::min(static_cast<double>(earlier.timed), kEarlierResponsesMax);
  usual_until_head_ = {responses * static_cast<double>(earlier.response_ms()) / 1000, responses};
}

void Pace::add(const Sample& sample) {
  if (!sample.is_counted) {
    new_.in_flight = static_cast<double>(sample.new_in_flight);
    old_.in_flight = static_cast<double>(sample.old_in_flight);
    new_.ended = new_.requests = 0;
    return;
  }
  const Counts& old = sample.ended.old_side;
  new_.add(sample.ended.new_side, sample.new_in_flight, sample.span);
  old_.add(old, sample.old_in_flight, sample.span);
  has_control_ = sample.has_control;
  const bool is_old_stalled = has_control_ && is_side_stalled(old, sample.old_in_flight);
  // Keep an outage of the old version out of the usual response time. It would loosen the slowness limit for a minute.
  const bool is_unusual = usual_until_head_.count >= 20 && old_.until_head > 1 + 10 * usual_until_head_.value();
  if (!is_unusual)
    usual_until_head_.add(static_cast<double>(old.time_ms) / 1000, static_cast<double>(old.timed), sample.span);
  if ((has_control_ && !sample.is_excused) || usual_whole_.count == 0) {
    usual_whole_.add(old_.in_flight * seconds_of(sample.span), static_cast<double>(old.requests), sample.span);
  }
  if (old_.silent_for == Duration{}) whole_before_silence_ = usual_whole_;
  if (sample.is_excused && is_old_silent()) usual_whole_ = whole_before_silence_;
  const bool is_stalled = new_.silent_for > Duration{} && !is_old_stalled && !sample.is_excused;
  stalled_for_ = std::exchange(is_stalled_, is_stalled) && is_stalled ? stalled_for_ + sample.span : Duration{};
}

Outcomes Pace::slow_requests(const Limits& limits) {
  const auto times_the_limit = [&](double own, double old, double usual) {
    const double of_peers = std::max(has_control_ ? old : 0, usual);
    const double ratio = own / std::max(seconds_of(limits.slow_above), limits.slowdown.value_or(0) * of_peers);
    if (ratio > 1) last_slow_times_ = {own, of_peers};
    return ratio;
  };
  // The number of requests in flight varies by chance, so discount it by one standard deviation.
  const double surely = new_.in_flight < kInFlightMin ? 0 : 1 - 1 / std::sqrt(new_.in_flight);
  const double whole =
      surely * times_the_limit(new_.whole, old_.whole, std::max(usual_whole_.value(), usual_until_head_.value()));
  const double until_head = times_the_limit(new_.until_head, old_.until_head, usual_until_head_.value());
  lateness_ +=
      (std::min(until_head, kResponsesSmoothed) - lateness_) * std::min(1.0, new_.ended / (kResponsesSmoothed + 1));
  if (whole > 1) return {new_.requests, new_.requests};
  return {new_.ended, lateness_ > 1 ? new_.ended : 0};
}

Duration Pace::stalled_for() const {
  return seconds_of(stalled_for_) >= kStalledResponseTimes * usual_whole_.value() ? stalled_for_ : Duration{};
}

bool Pace::is_silent(const Times& side) const {
  return whole_before_silence_.count >= kSilentHistoryMin &&
         seconds_of(side.silent_for) > kSilentResponseTimes * whole_before_silence_.value();
}

bool Pace::has_long_requests() const { return usual_whole_.value() >= kLongRequestSeconds; }

}  // namespace shoal::share
