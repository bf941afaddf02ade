#include "sim/changes/scenario.h"

#include <algorithm>
#include <initializer_list>

namespace shoal::test::changes {
namespace {

template <typename T>
T pick(Rng& rng, std::initializer_list<T> values) {
  return values.begin()[rng.below(values.size())];
}

template <typename Enum>
std::string word(Enum value, std::initializer_list<const char*> words) {
  return words.begin()[static_cast<std::size_t>(value)];
}

Disturbance draw_disturbance(Rng& rng, const Scenario& scenario) {
  using enum Disturbance;
  const Disturbance special = scenario.deploys()                     ? kInterruption
                              : scenario.command == Command::kReload ? pick(rng, {kCompany, kSecondAttempt})
                                                                     : pick(rng, {kEarlierCrash, kSecondAttempt});
  return pick(rng, {kNone, kNone, kOutage, kOutage, kSidecarAway, kSidecarAway, kHaproxyReload, special, special});
}

}  // namespace

Scenario Scenario::draw(Rng& rng) {
  using Way = task::RenewalWay;
  Scenario out;
  out.command = pick(rng, {Command::kDeploy, Command::kDeploy, Command::kDeploy, Command::kDeployInSteps,
                           Command::kRenew, Command::kRenew, Command::kReload, Command::kReload});
  out.way = pick(rng, {Way::kNewPort, Way::kNewPort, Way::kNewPort, Way::kSameSocket, Way::kStopFirst});
  out.tasks = pick(rng, {1U, 1U, 2U, 3U});
  out.ejects = rng.one_in(2);

  out.per_second = out.command == Command::kDeployInSteps ? 40 : pick(rng, {0U, 1U, 3U, 40U, 40U, 40U});
  out.broken_percent = out.is_busy() ? pick(rng, {0U, 0U, 0U, 10U, 30U, 70U}) : pick(rng, {0U, 0U, 0U, 10U});
  // A rollout takes an old version that fails most requests for an outage, and stays undecided.
  if (out.command == Command::kDeployInSteps) out.broken_percent = std::min(out.broken_percent, 30U);
  out.has_long_polls = rng.one_in(8);
  out.has_scanner = out.is_busy() && out.broken_percent == 0 && out.command != Command::kDeployInSteps && rng.one_in(4);
  out.has_monitor = out.is_busy() && out.broken_percent == 0 && rng.one_in(4);

  if (rng.one_in(2))
    out.fault = pick(rng, {Fault::kErrors, Fault::kErrors, Fault::kHangs, Fault::kRefuses, Fault::kCrashes});
  if (out.command == Command::kDeploy && rng.one_in(8)) out.fault = pick(rng, {Fault::kBreaksRoute, Fault::kTurnsAway});
  if (out.fault == Fault::kCrashes || rng.one_in(3)) out.fault_after = 1s + rng.below(Duration(6s));

  out.disturbance = draw_disturbance(rng, out);
  out.disturbed_after = rng.below(Duration(15s));
  out.disturbed_for = out.disturbance == Disturbance::kOutage ? 1h : 2s + rng.below(Duration(20s));
  if (out.disturbance == Disturbance::kOutage && rng.one_in(3)) out.disturbed_after = -2s - rng.below(Duration(20s));
  if (out.disturbance == Disturbance::kEarlierCrash) out.disturbed_after = -3s;
  // To repeat a deployment is how an operator says that its options are meant to turn clients away.
  if (out.fault == Fault::kTurnsAway && out.disturbance == Disturbance::kInterruption) out.disturbance = {};
  return out;
}

std::string Scenario::text() const {
  std::string out = word(command, {"deploy", "deploy --steps", "renew", "reload"});
  if (!deploys()) out += word(way, {" on the same socket", " on a new port", " stopping first"});
  out += ", " + std::to_string(tasks) + " tasks, " + std::to_string(per_second) + "/s";
  if (broken_percent > 0) out += ", " + std::to_string(broken_percent) + "% broken";
  if (has_long_polls) out += ", long polls";
  if (has_scanner) out += ", scanner";
  if (has_monitor) out += ", monitor";
  if (ejects) out += ", ejection";
  out += ", " + word(fault, {"good", "errors", "hangs", "400", "crashes", "breaks the route", "turns away"});
  if (fault != Fault::kNone && fault_after > Duration{}) out += " after " + std::to_string(to_ms(fault_after)) + " ms";
  if (disturbance == Disturbance::kNone) return out;
  out += ", " + word(disturbance, {"", "outage", "sidecar away", "HAProxy reload", "interruption", "earlier crash",
                                   "second attempt", "company"});
  out += " at " + std::to_string(to_ms(disturbed_after)) + " ms";
  return disturbance == Disturbance::kSidecarAway ? out + " for " + std::to_string(to_ms(disturbed_for)) + " ms" : out;
}

}  // namespace shoal::test::changes
