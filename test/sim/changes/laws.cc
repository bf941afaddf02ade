#include "sim/changes/laws.h"

#include "sim/changes/commands.h"

namespace shoal::test::changes {
namespace {

// A sidecar has counted a request, and a command has read that count, within this time.
constexpr Duration kCountedWithin = 3s;
// A request must have waited this long to suggest a hang.
constexpr Duration kHangShownAfter = 6s;
// HAProxy has followed the last step of a command within this time, even if its sidecar was away.
constexpr Duration kSettlesWithin = 30s;

/// Returns true if, by `time`, the new version has failed so many requests that no judge may overlook them.
bool is_evidently_bad(const World& world, Instant time) {
  const Scenario& scenario = world.scenario;
  // A version that refuses only some of the requests may be meant to.
  if (scenario.fault == Fault::kRefuses && (scenario.has_monitor || scenario.has_scanner)) return false;
  if (scenario.fault == Fault::kTurnsAway && !scenario.is_busy()) return false;
  // Clients cause 4xx responses too, and an absence of requests says less than an error.
  const bool is_weak = scenario.fault == Fault::kRefuses || scenario.fault == Fault::kTurnsAway;
  const std::size_t least = (is_weak || scenario.broken_percent > 0 ? 30 : 8) * std::size_t{scenario.tasks};
  return world.application.harm_before(time - (scenario.fault == Fault::kHangs ? kHangShownAfter : kCountedWithin)) >=
         least;
}

std::string check_report(World& world, const Report& report) {
  if (report.new_serves && *report.new_serves != world.proxy.uses(true)) return "law 5: the report is wrong about v2";
  if (report.old_serves && *report.old_serves != world.proxy.uses(false)) return "law 5: the report is wrong about v1";
  if (report.exit_code == 0 && !world.proxy.uses(true)) return "law 5: it has succeeded, but v2 gets no requests";
  return {};
}

/// Returns true if the report calls a good version failed, although an old worker was there to show the common cause.
bool has_wronged_new(const World& world, const Report& report) {
  const Scenario& scenario = world.scenario;
  const bool has_old = scenario.deploys() || scenario.way == task::RenewalWay::kNewPort || report.old_serves == true;
  return scenario.fault == Fault::kNone && report.blames_new && (has_old || !world.application.has_outage);
}

std::string check_laws(World& world, const Report& report) {
  const Scenario& scenario = world.scenario;
  const bool is_bad = is_evidently_bad(world, earlier(world.now(), report.gave_up_old_at));
  if (is_bad && report.gave_up_old_at != kNever) return "law 1: the old version has gone for a bad one";
  if (is_bad && report.exit_code == 0) return "law 2: a bad version has passed";
  if (has_wronged_new(world, report)) return "law 3: a good version is rejected";
  // A sidecar that has just restarted needs a moment to put a server into rotation.
  if (!check_report(world, report).empty()) world.pass(1s);
  if (std::string breach = check_report(world, report); !breach.empty()) return breach;

  world.pass(kSettlesWithin);
  // If the old version fails most requests, any other may stand in for it.
  if (world.application.has_outage || scenario.broken_percent > 50) return {};
  // A command that has found no fault may leave the choice to the operator, and `renew` keeps the tasks that passed.
  const bool is_left_open = !report.blames_new && (report.is_sidecar_away || scenario.fault == Fault::kTurnsAway);
  const bool may_have_passed = scenario.command == Command::kRenew && scenario.tasks > 1;
  if (is_bad && !is_left_open && !may_have_passed && world.proxy.uses(true))
    return "law 2: a bad version keeps its requests";

  if (!scenario.deploys() || !report.blames_new || report.gave_up_old_at != kNever) return {};
  world.start_task(2);  // A service manager restarts the rejected version, and the proxy.
  world.proxy.start_sidecar();
  world.pass(kSettlesWithin);
  return world.proxy.uses(true) ? "law 4: a rejected version has come back" : "";
}

}  // namespace

Run run(std::uint64_t seed) {
  Rng rng(seed);
  const Scenario scenario = Scenario::draw(rng);
  World world(scenario, rng.fork());
  const Report report = run_command(world);
  world.note("exit " + std::to_string(report.exit_code) + ": " + report.message);
  const std::string summary = scenario.text() + " => " + std::to_string(report.exit_code) + " after " +
                              std::to_string(to_ms(world.now() - world.began_at()) / 1000) + " s: " + report.message;
  return {check_laws(world, report), summary, world.story};
}

}  // namespace shoal::test::changes
