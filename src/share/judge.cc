// Implements Judge, which compares the requests of a new version (the "new side", or `own`) with those of the
// old version (the "old side", or `peers`). The old side is the control group as long as it gets enough requests.
//
// test/sim/rollout checks the constants below as a set. Of 1,000 simulated good versions at most one may be rolled
// back, and bad versions must be rolled back in the first step.
#include "share/judge.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace shoal::share {
namespace {

// This is a log-likelihood ratio, which chance reaches about once in 160,000 tries.
constexpr double kEvidenceToRollBack = 12;
// To rule out a burst, errors and 3xx or 4xx statuses must last this long before a rollback. kAloneLast applies when
// there is no control group.
constexpr Duration kErrorsLast = 5s;
constexpr Duration kStatusesLast = 10s;
constexpr Duration kAloneLast = 20s;
// The new side must do better for this long to count as recovered from slowness or aborts. These symptoms may have to
// persist for a minute to cause a rollback, and one good second must not restart that minute.
constexpr Duration kSlowRecovery = 5s;

// Failures are correlated, so at most this many requests per second count as independent trials.
constexpr double kTrialsPerSecond = 50;
constexpr double kPeerTrialsPerSecond = 100;
// A longer sample counts as only this long, because its failures may all have come in one burst.
constexpr Duration kSampleSpanMax = 2s;
// The old side's baseline covers about this much time. If an unusual failure rate lasts longer, it enters the baseline.
constexpr Duration kUsualMemory = 30s;
// rewind() restores the older of two checkpoints, and so forgets 10 to 20 s. That covers the start of an outage that
// reaches the new side some seconds before the old side.
constexpr Duration kCheckpointEvery = 10s;
// If the new side fails more than this many times as often as the old side, a shared outage does not explain it.
constexpr double kAlikeInOutage = 1.5;
// A baseline of fewer requests is too noisy to show that a sample is unusual.
constexpr double kUsualRequestsMin = 20;
// upper_share() adds at most this much to a measured failure rate to allow for a small sample. Without a cap, an empty
// baseline would be estimated at 100% failures, and no new version could look worse.
constexpr double kUsualUncertaintyMax = 0.05;
/// Without a control group, tolerate this extra fraction of bad requests over a step. They may be due to outages that
/// would have hit the old side too.
constexpr double kUnseenOutages = 0.12;

constexpr std::array<std::pair<Symptom, std::uint64_t Counts::*>, 4> kCounted = {{
    {Symptom::kErrors, &Counts::failures},
    {Symptom::kStatus4xx, &Counts::status_4xx},
    {Symptom::kStatus3xx, &Counts::status_3xx},
    {Symptom::kAborts, &Counts::aborts},
}};

/// Returns an upper estimate of the true fraction of bad requests, allowing for the sample's size.
double upper_share(const Outcomes& outcomes) {
  const double uncertainty = (1 + 2 * std::sqrt(outcomes.bad)) / (outcomes.requests + 1);
  return std::min(1.0, outcomes.share() + std::min(uncertainty, kUsualUncertaintyMax));
}

}  // namespace

bool Judge::Track::is_unusual(const Outcomes& sample) const {
  if (sample.share() > test.usual_max && sample.bad >= 2) return true;
  const double tolerated = sample.requests * test.margin.above(usual.share());
  return usual.requests >= kUsualRequestsMin && sample.bad > tolerated + 3 * std::sqrt(tolerated) + 1;
}

void Judge::Track::note_failures(const Outcomes& own, const Outcomes& peers, bool has_control) {
  const double plain_failure = std::min(test.usual_max, (1 + usual.share()) / 2);
  // Once the old side is failing, a high failure rate keeps the flag set even if the sample is too small to be
  // significant.
  if (peers.requests > 0 || !has_control)
    do_peers_fail = is_unusual(peers) || (do_peers_fail && peers.share() > plain_failure);
  if (own.requests > 0)
    does_own_fail = own.share() > plain_failure || (is_unusual(peers) && 2 * own.share() > peers.share());
}

void Judge::Track::add(const Outcomes& own, const Outcomes& peers, const Sample& sample, bool has_control) {
  if (!is_on) return;
  const Duration span = sample.span;
  const Duration own_span = std::min(idle_for + span, kSampleSpanMax);
  idle_for = own.requests > 0 ? Duration{} : own_span;
  const Outcomes own_trials = own.at_most(kTrialsPerSecond * seconds_of(own_span));
  Outcomes peer_trials = peers.at_most(kPeerTrialsPerSecond * seconds_of(std::min(span, kSampleSpanMax)));
  const bool are_peers_unusual = is_unusual(peer_trials);
  note_failures(own, peer_trials, has_control);
  // Keep a severe outage of both sides out of the baseline (`usual`). Other lasting failures, such as one broken old
  // task, must enter the baseline. Otherwise they would look like a permanent outage and hide a much worse new side.
  //
  // If the new side has no requests, assume that its tasks have left rotation, and take its failure rate as 100%.
  const bool is_alike = (own.requests > 0 ? own.share() : 1) <= kAlikeInOutage * peers.share();
  const bool is_grave = sample.is_excused && are_peers_unusual && is_alike && peers.share() > test.usual_max / 2;
  if (peers.requests > 0 && !is_grave) {
    unusual_for = are_peers_unusual ? unusual_for + span : Duration{};
    if (!are_peers_unusual || unusual_for > kUsualMemory) usual = usual * fading(span, kUsualMemory) + peer_trials;
  }
  // Samples from a common outage are discarded. Require the new side to fail too, or a new version that fixes the old
  // version's failures would never collect enough requests to pass.
  is_common_outage = are_peers_unusual && (own.requests == 0 || 2 * own.share() > peers.share());
  if (is_common_outage || sample.is_excused) return;
  const bool is_passing_trouble = are_peers_unusual && unusual_for <= kUsualMemory;
  if (!has_control || is_passing_trouble) peer_trials = Outcomes{1, upper_share(usual)} * (4 * own_trials.requests);
  if (!is_passing_trouble || own.bad == 0) comparison.add(test.margin, own_trials, peer_trials, own_span, recovery);
  for (Sides& period : periods) period = {period.own + own, is_passing_trouble ? period.peers : period.peers + peers};
}

bool Judge::Track::is_worse(double evidence, Duration lasting, double bad_min) const {
  return comparison.is_worse({test.margin, test.proven, evidence, evidence, std::max(bad_min, test.bad_min), lasting},
                             usual);
}

double Judge::Track::tolerated(Period period) const {
  const Sides& sides = periods[static_cast<std::size_t>(period)];
  const bool has_peers = 4 * sides.peers.requests >= sides.own.requests;
  return test.margin.above(has_peers ? sides.peers.share() : (sides.peers + usual).share());
}

Judge::Judge(const Criteria& criteria, const Counts& earlier) : limits_(criteria.limits), pace_(earlier) {
  for (std::size_t i = 0; i < kSymptoms; ++i) {
    tracks_[i].is_on = criteria.tests[i].has_value();
    tracks_[i].test = criteria.tests[i].value_or(Test{});
  }
  track(Symptom::kSlow).recovery = track(Symptom::kAborts).recovery = kSlowRecovery;
  for (const auto& [symptom, bad] : kCounted) {
    const Outcomes usual =
        track(symptom).outcomes_of(earlier, bad).at_most(kPeerTrialsPerSecond * seconds_of(kUsualMemory));
    if (!track(symptom).is_unusual(usual)) track(symptom).usual = usual;
  }
}

void Judge::add(const Sample& sample) {
  // Restart the tests when the control group appears or disappears. Failures that were recorded without a control group
  // may have been an outage of both sides.
  if (std::exchange(has_control_, sample.has_control) != sample.has_control) {
    for (Track& each : tracks_) each.comparison = each.checkpoints[0].comparison = each.checkpoints[1].comparison = {};
  }
  since_checkpoint_ += sample.span;
  if (since_checkpoint_ >= kCheckpointEvery) {
    since_checkpoint_ = {};
    for (Track& each : tracks_) each.checkpoints = {each.checkpoints[1], {each.comparison, each.periods}};
  }
  for (const auto& [symptom, bad] : kCounted) {
    Track& each = track(symptom);
    each.add(each.outcomes_of(sample.ended.new_side, bad), each.outcomes_of(sample.ended.old_side, bad), sample,
             has_control_);
  }
  pace_.add(sample);
  // Ignore response times during a common outage, because errors return quickly. The threshold for a slow request
  // already reflects the old side's times, so the old side is recorded as having no slow requests.
  const Outcomes slow = track(Symptom::kErrors).is_common_outage ? Outcomes{} : pace_.slow_requests(limits_);
  track(Symptom::kSlow).add(slow, {10 * slow.requests, 0}, sample, true);
}

void Judge::begin(Period period) {
  for (Track& each : tracks_) {
    for (auto* periods : {&each.periods, &each.checkpoints[0].periods, &each.checkpoints[1].periods})
      std::fill(periods->begin() + static_cast<int>(period), periods->end(), Sides{});
  }
}

void Judge::rewind() {
  for (Track& each : tracks_) {
    if (!each.comparison.is_open()) continue;
    each.checkpoints[1] = each.checkpoints[0];
    each.comparison = each.checkpoints[0].comparison;
    each.periods = each.checkpoints[0].periods;
  }
}

template <typename Fits>
std::optional<Symptom> Judge::find(const Fits& fits) const {
  for (std::size_t i = 0; i < kSymptoms; ++i) {
    if (tracks_[i].is_on && fits(tracks_[i], static_cast<Symptom>(i))) return static_cast<Symptom>(i);
  }
  return std::nullopt;
}

std::optional<Symptom> Judge::clearly_worse(const Patience& patience) const {
  return find([&](const Track& each, Symptom symptom) {
    const bool may_be_cold = symptom >= Symptom::kSlow;
    const Duration lasting = may_be_cold ? patience.time : symptom == Symptom::kErrors ? kErrorsLast : kStatusesLast;
    return each.is_worse(kEvidenceToRollBack, has_control_ ? lasting : std::max(lasting, kAloneLast),
                         may_be_cold ? patience.requests : 0);
  });
}

std::optional<Symptom> Judge::worse_for(Duration time) const {
  return find([time](const Track& each, Symptom) { return each.is_worse(each.test.evidence_of_trouble, time); });
}

std::optional<Symptom> Judge::in_doubt() const {
  return find([](const Track& each, Symptom) {
    return each.test.proven.evidence(each.comparison.own(), each.comparison.peers()) >= each.test.evidence_of_doubt;
  });
}

std::optional<Symptom> Judge::beyond_margin(Period period) const {
  return find([period](const Track& each, Symptom) {
    return each.periods[static_cast<std::size_t>(period)].own.share() > each.tolerated(period);
  });
}

std::optional<Symptom> Judge::rejected() const {
  return find([this](const Track& each, Symptom) {
    const Sides& step = each.periods[0];
    const double share = each.test.margin.above(upper_share(step.peers + each.usual));
    const double tolerated = (share + (has_control_ ? 0 : kUnseenOutages)) * step.own.requests;
    return step.own.bad > tolerated + 2 * std::sqrt(tolerated + 1);
  });
}

double Judge::requests(Period period) const {
  return tracks_[0].periods[static_cast<std::size_t>(period)].own.requests;
}

bool Judge::is_common_outage() const {
  return find([](const Track& each, Symptom) { return each.is_common_outage; }).has_value();
}

bool Judge::do_old_requests_fail() const {
  return pace_.is_old_silent() || find([](const Track& each, Symptom) { return each.do_peers_fail; });
}

bool Judge::do_new_requests_fail() const {
  return pace_.is_new_silent() || find([](const Track& each, Symptom) { return each.does_own_fail; });
}

std::array<double, 2> Judge::figures(Symptom symptom) const {
  if (symptom == Symptom::kSlow) return pace_.last_slow_times();
  const Track& each = tracks_[static_cast<std::size_t>(symptom)];
  const bool is_marked = each.is_worse(each.test.evidence_of_trouble, {});
  const Sides sides = is_marked ? Sides{each.comparison.own(), each.comparison.peers()} : each.periods[0];
  return {sides.own.share(), (has_control_ ? sides.peers : each.usual).share()};
}

}  // namespace shoal::share
