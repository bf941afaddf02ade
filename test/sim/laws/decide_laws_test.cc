// Tests `decide`, which chooses the state and weight of each server in a backend, against the invariants ("laws") in
// test/sim/laws/README.md. The tests enumerate the states of a single server, and combine the relevant states for
// two and three servers.
//
// Backup servers and traffic splitting between versions multiply the combinations, so most tests of these features use
// only typical server states. Set SHOAL_LAWS=all to try far more.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>
#include <vector>

#include "sidecar/policy/decide.h"
#include "sim/laws/judge.h"

namespace shoal::sidecar::decide_laws_test {
namespace {

// A Side identifies a version by its position in a traffic-splitting rule such as "v=2 100% v=3 0% v=4 0%". kNamed is
// the first version, v=2, which gets most or all of the traffic in these tests.
constexpr share::Side kNamed = 0;
// kStaged is v=3 and kRolledBack is v=4. kVersionRules gives both 0% of the traffic.
constexpr share::Side kStaged = 1;
constexpr share::Side kRolledBack = 2;
using States = std::vector<Candidate>;

template <typename Visit>
void each_candidate(Visit&& visit) {
  for (std::uint32_t number = 0;; ++number) {
    std::uint32_t rest = number;
    const auto up_to = [&rest](auto last) {
      const auto values = static_cast<std::uint32_t>(last) + 1;
      const auto value = static_cast<decltype(last)>(rest % values);
      rest /= values;
      return value;
    };
    Candidate server{.ownership = up_to(Ownership::kTaken),
                     .intent = up_to(Intent::kRemove),
                     .mark = up_to(Mark::kMaintenance),
                     .suspicion = up_to(Suspicion::kLost),
                     .probe = up_to(Probe::kDead),
                     .health = up_to(Health::kDown),
                     .position = up_to(Position::kServing),
                     .expiry = up_to(Expiry::kForgotten),
                     .is_verified = up_to(true),
                     .is_fresh = up_to(true),
                     .is_uncounted = up_to(true),
                     .takes_bound_clients = up_to(true)};
    const int group = up_to(3);  // Group 3 stands for a server that belongs to no task.
    if (rest > 0) return;
    if (server.takes_bound_clients && server.position != Position::kClosed) continue;
    server.group = {.side = group < 2 ? kNamed : share::kOthers, .is_local = group == 1, .zone = group == 1 ? 1U : 0U};
    server.weight = group == 3 ? 0 : 100;
    server.present_weight = server.position == Position::kClosed ? 0 : 100;
    visit(server);
  }
}

/// Returns true if the state is worth combining with other servers' states. This excludes contradictory states, and
/// variations that cannot affect the decision for any other server.
bool is_distinct_state(const Candidate& s) {
  const bool is_plain = s.suspicion == Suspicion::kNone && s.health == Health::kGood;
  const bool is_closed = s.position == Position::kClosed;
  if (s.expiry != Expiry::kNone || s.ownership == Ownership::kPending) return false;
  if (s.takes_bound_clients && (s.suspicion != Suspicion::kSlight || s.probe != Probe::kAccepts || s.weight == 0))
    return false;
  if ((!s.is_suspect() && s.probe != Probe::kUnknown) ||
      (s.is_uncounted && s.suspicion != Suspicion::kLost && s.is_verified))
    return false;
  if ((!s.is_verified && !(is_plain && is_closed)) || (!s.is_fresh && !(is_plain && s.group.side != kNamed)))
    return false;
  if (s.group.is_local && s.suspicion != Suspicion::kNone && s.suspicion != Suspicion::kUnready) return false;
  if (s.weight == 0 && (s.suspicion == Suspicion::kUnready || !s.is_verified || !s.is_fresh)) return false;
  if (!is_unlimited(s)) {
    const int limits = (s.ownership != Ownership::kOwned) + (s.intent != Intent::kServe) + (s.mark != Mark::kNone) +
                       (s.probe == Probe::kDead);
    const bool is_lost = s.probe == Probe::kDead || s.ownership == Ownership::kDoubted;
    return limits == 1 && s.suspicion == (is_lost ? Suspicion::kLost : Suspicion::kNone) && s.health == Health::kGood &&
           s.position == Position::kServing && s.group == share::Group{kNamed} && !s.is_uncounted;
  }
  if (s.health == Health::kGood) return true;
  if (s.health == Health::kDown)
    return s.position == Position::kOpening || (is_closed && s.suspicion == Suspicion::kNone);
  if (s.health == Health::kUseless) return s.position == Position::kServing;
  if (s.weight == 0 || s.suspicion == Suspicion::kUnproven) return false;
  if (s.health == Health::kOutlier) return s.position == Position::kServing;
  return s.suspicion == Suspicion::kNone &&
         s.position == (s.health == Health::kEjected ? Position::kClosed : Position::kServing);
}

// "none" means that there is no rule. The empty rule "" splits no traffic between versions either, but makes `decide`
// prefer servers in the local zone.
constexpr std::array kRules{"none", "v=2 100%", "v=2 100% move-clients", "v=2 80%", ""};

constexpr std::array kVersionRules{"v=2 100% v=3 0% v=4 0%", "v=2 100% v=3 0% v=4 0% move-clients"};

bool tries_everything() { return std::getenv("SHOAL_LAWS") != nullptr; }

const States& distinct_states() {
  static const States states = [] {
    States out;
    each_candidate([&out](const Candidate& s) { is_distinct_state(s) ? out.push_back(s) : void(); });
    MESSAGE(out.size(), " states of a server");
    return out;
  }();
  return states;
}

/// Returns distinct_states() without the variations by zone. The states of servers that have a task are repeated for
/// four versions: kNamed, kStaged, kRolledBack and a version that the rule does not mention.
States version_states() {
  States states;
  for (Candidate s : distinct_states()) {
    if (s.weight == 0) states.push_back(s);
    if (s.weight == 0 || s.group.is_local || (s.group.side != kNamed && s.is_fresh)) continue;
    for (const share::Side side : {kNamed, share::kOthers, kStaged, kRolledBack}) {
      s.group.side = side;
      states.push_back(s);
    }
  }
  return states;
}

/// Returns version_states() without the transient states that wait for a connection probe. With three versions,
/// `decide` is not required to converge until the probes have finished.
States probed_states() {
  States states = version_states();
  std::erase_if(states, [](const Candidate& s) {
    if (s.suspicion == Suspicion::kSlight) return s.probe != Probe::kAccepts;
    return s.is_suspect() && s.probe == Probe::kUnknown;
  });
  return states;
}

bool is_typical_state(const Candidate& s) {
  if (s.group.side == share::kOthers || s.is_uncounted || !s.is_fresh || !s.is_verified) return false;
  if (!is_unlimited(s)) return s.intent == Intent::kDrain || s.mark == Mark::kDrain;
  if (s.health != Health::kGood) return s.suspicion == Suspicion::kNone && s.health >= Health::kEjected;
  if (s.suspicion == Suspicion::kSlight) return s.takes_bound_clients;
  if (s.suspicion == Suspicion::kLost) return s.position == Position::kServing && s.probe != Probe::kUnknown;
  return s.position != Position::kOpening && (!s.is_suspect() || s.probe == Probe::kAccepts);
}

States typical_states() {
  States states = version_states();
  std::erase_if(states, [](const Candidate& s) { return !is_typical_state(s); });
  return states;
}

void try_combinations(Judge& judge, std::size_t size, const States& states = distinct_states()) {
  Servers servers;
  while (servers.size() < size) servers.push_back({});
  // Among non-backup servers, the order only breaks ties. So with three servers, skip permutations of the non-backups.
  for (std::size_t a = 0; a < states.size(); ++a) {
    servers[0] = states[a];
    if (size == 1) judge.check_all(servers);
    for (std::size_t b = size == 2 || judge.backups() > 1 ? 0 : a; size > 1 && b < states.size(); ++b) {
      servers[1] = states[b];
      if (size == 2) judge.check_all(servers);
      for (std::size_t c = judge.backups() > 0 ? 0 : b; size == 3 && c < states.size(); ++c) {
        servers[2] = states[c];
        judge.check_all(servers);
      }
    }
  }
}

void try_all_policies(std::size_t size) {
  for (const std::uint32_t floor : {0, 50, 100}) {
    for (const char* const rule : kRules) {
      for (const bool ejects : {false, true}) {
        Judge judge({.floor_percent = floor, .ejects = ejects}, rule);
        try_combinations(judge, size);
      }
    }
  }
}

constexpr BackendPolicy kAfterRollback{.rolled_back = 1U << kRolledBack, .ejects = true};

/// Returns kAfterRollback, and seven policies that each differ from it in one field.
std::array<BackendPolicy, 8> version_policies() {
  std::array<BackendPolicy, 8> policies;
  policies.fill(kAfterRollback);
  policies[1].floor_percent = 0;
  policies[2].floor_percent = 100;
  policies[3].ejects = false;
  policies[4].outage = OutagePhase::kOnset;
  policies[5].outage = OutagePhase::kRecovery;
  policies[6].knows_all_sides = false;
  policies[7].awaits_rules = true;
  return policies;
}

/// Runs try_combinations() with every number of backup servers, for each applicable Layout, and with and without
/// `option allbackups`.
void try_all_roles(BackendPolicy policy, const char* rule, std::size_t size, const States& states) {
  for (std::size_t count = 0; count <= size; ++count) {
    for (const Layout layout : {Layout::kAdded, Layout::kAddedInReverse, Layout::kSlots}) {
      for (const bool uses_all : {false, true}) {
        if (layout == Layout::kAddedInReverse && (count < 2 || uses_all)) continue;
        if ((count < 2 && uses_all) || (count == 0 && layout == Layout::kSlots)) continue;
        policy.backups = {count, uses_all};
        Judge judge(policy, rule, layout);
        try_combinations(judge, size, states);
      }
    }
  }
}

void try_all_version_policies(std::size_t size, const States& states) {
  try_all_roles({}, "none", size, states);
  for (const char* const rule : kVersionRules) {
    for (const BackendPolicy& policy : version_policies()) try_all_roles(policy, rule, size, states);
  }
}

}  // namespace

TEST_CASE("No input of a server gets past its limits") {
  for (const char* const rule : {kRules[0], kRules[2]}) {
    Judge judge({.ejects = true}, rule);
    Servers servers;
    servers.push_back({});
    each_candidate([&](const Candidate& server) {
      servers[0] = server;
      judge.check_limits(servers);
    });
  }
}

TEST_CASE("The laws hold for any one or two servers") {
  try_all_policies(1);
  try_all_policies(2);
}

TEST_CASE("The laws hold for a slightly suspect standby server when a rule begins to move its clients") {
  Servers servers;
  const Candidate plain{.is_verified = true, .is_fresh = true, .group = {kNamed}, .weight = 100};
  servers.push_back(plain);
  Candidate& unready = servers.push_back(plain);
  unready.suspicion = Suspicion::kUnready;
  unready.probe = Probe::kSilent;
  unready.position = Position::kOpening;
  unready.present_weight = 100;
  Candidate& standby = servers.push_back(plain);
  standby.suspicion = Suspicion::kSlight;
  standby.probe = Probe::kAccepts;
  standby.takes_bound_clients = true;
  standby.group.side = share::kOthers;
  Judge({.floor_percent = 100}, kRules[2]).check_all(servers);
}

TEST_CASE("The laws hold for any three servers") {
  if (tries_everything()) return try_all_policies(3);
  for (const auto& [floor, rule] : {std::pair(50U, kRules[0]), {50U, kRules[1]}, {0U, kRules[1]}}) {
    Judge judge({.floor_percent = floor, .ejects = true}, rule);
    try_combinations(judge, 3);
  }
}

TEST_CASE("The laws hold for one or two servers of any versions and roles") {
  try_all_version_policies(1, version_states());
  try_all_version_policies(2, tries_everything() ? version_states() : typical_states());
}

TEST_CASE("The laws hold for three typical servers of any versions and roles") {
  if (tries_everything()) return try_all_version_policies(3, typical_states());
  BackendPolicy policy = kAfterRollback;
  for (const Layout layout : {Layout::kAdded, Layout::kSlots, Layout::kAddedInReverse}) {
    Judge judge(policy, kVersionRules[1], layout);
    try_combinations(judge, 3, typical_states());
    ++policy.backups.count;
  }
}

TEST_CASE("No other version stands in during a planned pause") {
  BackendPolicy policy = kAfterRollback;
  policy.awaits_chosen = true;
  for (const char* const rule : kVersionRules) {
    Judge judge(policy, rule);
    try_combinations(judge, 2, version_states());
    try_combinations(judge, 3, typical_states());
  }
}

TEST_CASE("A version that has stood in keeps no client") {
  States states = typical_states();
  for (Candidate s : typical_states()) {
    s.has_stood_in = true;
    if (s.group.side != kNamed && s.weight > 0) states.push_back(s);
  }
  Judge judge(kAfterRollback, kVersionRules[0]);
  try_combinations(judge, 2, states);
  try_combinations(judge, 3, states);
}

TEST_CASE("The laws hold for servers in any states after a rollback, without a backup and with one") {
  BackendPolicy policy = kAfterRollback;
  for (const char* const rule : kVersionRules) {
    Judge judge(policy, rule);
    try_combinations(judge, 2, version_states());
    if (tries_everything()) try_combinations(judge, 3, probed_states());
    ++policy.backups.count;
  }
}

}  // namespace shoal::sidecar::decide_laws_test
