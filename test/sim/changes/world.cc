#include "sim/changes/world.h"

#include <algorithm>
#include <utility>

namespace shoal::test::changes {
namespace {

constexpr Duration kTick = 100ms;

}  // namespace

World::World(const Scenario& its_scenario, Rng rng)
    : scenario(its_scenario),
      application(scenario, rng.fork()),
      proxy(scenario, application, rng.fork()),
      rng_(rng),
      began_at_(now() + 30s + rng_.below(Duration(10s))) {
  for (std::uint32_t i = 0; i < scenario.tasks; ++i) start_task(1);
  pass(began_at_ - now());
}

void World::start_task(int version) {
  tasks.emplace_back(scenario, application, proxy, version, static_cast<int>(tasks.size()) + 1);
}

Task& World::task(const std::string& name) {
  return *std::find_if(tasks.begin(), tasks.end(), [&name](const Task& each) { return each.name() == name; });
}

void World::pass(Duration time) {
  for (const Instant until = now() + time; now() < until;) {
    disturb();
    for (Task& each : tasks) each.tick();
    proxy.pass(kTick);
  }
}

void World::disturb() {
  if (now() < disturbed_at()) return;
  const bool begins = !std::exchange(is_disturbed_, true);
  switch (scenario.disturbance) {
    case Disturbance::kOutage: application.has_outage = true; break;
    case Disturbance::kSidecarAway:
      if (begins) proxy.kill_sidecar();
      if (now() >= disturbed_at() + scenario.disturbed_for && !std::exchange(has_recovered_, true))
        proxy.start_sidecar();
      break;
    case Disturbance::kHaproxyReload:
      if (begins) proxy.reload_haproxy();
      break;
    case Disturbance::kEarlierCrash:
      if (begins) tasks[0].crash(3s + rng_.below(Duration(10s)));
      break;
    case Disturbance::kNone:
    case Disturbance::kInterruption:
    case Disturbance::kSecondAttempt:
    case Disturbance::kCompany: break;
  }
}

bool World::take_interruption() {
  return scenario.disturbance == Disturbance::kInterruption && is_disturbed_ && !std::exchange(has_recovered_, true);
}

cli::ClusterSnapshot World::cluster() {
  cli::ClusterSnapshot out;
  for (const Task& each : tasks) out.members.push_back(each.member());
  if (std::optional<admin::SidecarServers> list = proxy.list()) {
    out.sidecars.push_back(*std::move(list));
  } else {
    out.absent_sidecars = {kSidecar};
  }
  return out;
}

void World::note(const std::string& line) {
  story += "\n  " + std::to_string(to_ms(now() - began_at_)) + " ms: " + line;
}

}  // namespace shoal::test::changes
