#include "sim/etcd_outage/scenario.h"

#include <algorithm>

namespace shoal::test::etcd_outage {
namespace {

Duration between(Rng& rng, Duration least, Duration most) { return least + rng.below(most - least); }

Incident draw_incident(Rng& rng, Instant begins) {
  Incident incident;
  incident.kind = static_cast<Incident::Kind>(rng.below(std::uint64_t{6}));
  incident.begins = begins;
  incident.ends = begins + between(rng, 200ms, rng.one_in(2) ? 5s : 16s);
  if (incident.kind == Incident::Kind::kRestored) incident.snapshot_at = Instant{} + rng.below(begins - Instant{});
  if (incident.kind != Incident::Kind::kFrozen && rng.one_in(6)) {
    incident.sidecar_restarts = begins + rng.below(incident.ends - begins);
  }
  return incident;
}

}  // namespace

Scenario draw_scenario(Rng& rng) {
  Scenario out;
  // The TTL is at least 8 s. A shorter lease could expire during an etcd freeze that is too brief for the sidecar to
  // detect. The sidecar would then blame the missing key on the task, and remove a healthy server.
  out.ttl = std::chrono::seconds(8 + rng.below(std::uint64_t{5}));
  Instant at = Instant{} + between(rng, 1s, 5s);
  for (std::uint64_t left = 1 + rng.below(std::uint64_t{3}); left > 0; --left) {
    out.incidents.push_back(draw_incident(rng, at));
    at = out.incidents.back().ends + between(rng, 1s, rng.one_in(2) ? 4s : 12s);
  }
  out.last_event = at;
  out.tasks.resize(3 + rng.below(std::uint64_t{2}));
  for (Life& life : out.tasks) {
    life.is_json = rng.one_in(2);
    if (&life == out.tasks.data()) continue;
    if (rng.one_in(2)) life.starts += rng.below(at - Instant{});
    if (rng.one_in(3)) continue;
    life.ends = life.starts + between(rng, 1ms, at + 2s - life.starts);
    life.end = static_cast<Life::End>(rng.below(std::uint64_t{3}));
    out.last_event = std::max(out.last_event, life.ends);
  }
  return out;
}

std::string to_text(Instant at) { return at == kNever ? "never" : std::to_string(to_ms(at - Instant{})); }

std::string to_text(const Scenario& scenario) {
  constexpr const char* kKinds[] = {"down", "no quorum", "leases expire", "frozen", "restored", "sidecar cut off"};
  constexpr const char* kEnds[] = {"stops", "is killed", "vanishes"};
  std::string out = "ttl " + std::to_string(to_ms(scenario.ttl)) + "\n";
  for (const Incident& one : scenario.incidents) {
    out += kKinds[static_cast<int>(one.kind)] + (" " + to_text(one.begins)) + " to " + to_text(one.ends);
    if (one.snapshot_at != kNever) out += ", snapshot " + to_text(one.snapshot_at);
    if (one.sidecar_restarts != kNever) out += ", sidecar restarts " + to_text(one.sidecar_restarts);
    out += "\n";
  }
  for (std::size_t i = 0; i < scenario.tasks.size(); ++i) {
    const Life& life = scenario.tasks[i];
    out += "task " + std::to_string(i + 1) + " starts " + to_text(life.starts) + ", " +
           kEnds[static_cast<int>(life.end)] + " " + to_text(life.ends) + "\n";
  }
  return out;
}

}  // namespace shoal::test::etcd_outage
