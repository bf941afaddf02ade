#include "sim/laws/judge.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <bit>
#include <string>
#include <vector>

namespace shoal::sidecar::decide_laws_test {
namespace {

bool is_healthy(const Candidate& s) {
  return is_unlimited(s) && s.may_open() && s.is_fresh && s.suspicion == Suspicion::kNone && s.health == Health::kGood;
}
bool is_failing_or_unproven(const Candidate& s) {
  if (s.suspicion > Suspicion::kUnproven) return s.probe != Probe::kUnknown;
  return s.suspicion == Suspicion::kUnproven || s.health == Health::kOutlier || s.health == Health::kEjected;
}

bool works(const Candidate& s) {
  return is_unlimited(s) && s.position == Position::kServing &&
         (s.probe != Probe::kSilent || s.suspicion == Suspicion::kSlight);
}
/// Returns true if the server is in rotation and is not failing requests, even if its task reports itself unready.
bool still_answers(const Candidate& s) { return works(s) && s.health < Health::kOnTrial; }
bool is_unready(const Candidate& s) { return s.suspicion == Suspicion::kUnready && s.probe != Probe::kUnknown; }
bool is_silent(const Candidate& s) { return s.suspicion > Suspicion::kUnproven && s.probe == Probe::kSilent; }

template <typename Condition>
unsigned indices_where(std::size_t size, const Condition& holds) {
  unsigned found = 0;
  for (std::size_t i = 0; i < size; ++i) found |= holds(i) ? 1U << i : 0;
  return found;
}

template <typename Condition>
unsigned servers_where(const Servers& servers, const Condition& holds) {
  return indices_where(servers.size(), [&](std::size_t i) { return holds(servers[i]); });
}

unsigned served_by(const BackendModel& backend) {
  return indices_where(backend.servers().size(), [&](std::size_t i) { return backend.gets_requests(i); });
}

/// Returns a bitmask of the servers whose weight the latest decision raises from 0.
unsigned opened_by(const BackendModel& backend) {
  return indices_where(backend.servers().size(), [&](std::size_t i) {
    const Decision& decision = backend.decisions()[i];
    return backend.servers()[i].present_weight == 0 && decision.weight > 0 && decision.mark == Mark::kNone &&
           !decision.awaits_turn;
  });
}

template <typename Value>
std::string field(const char* name, Value value) {
  return std::string(" ") + name + "=" + std::to_string(static_cast<int>(value));
}

}  // namespace

bool is_unlimited(const Candidate& s) {
  return s.ownership < Ownership::kDoubted && s.intent == Intent::kServe && s.mark == Mark::kNone &&
         s.probe != Probe::kDead;
}

Judge::Judge(const BackendPolicy& policy, std::string_view rule, Layout layout)
    : policy_(policy), layout_(layout), rule_text_(rule) {
  if (rule == "none") return;
  policy_.rule = &rule_;
  REQUIRE(share::parse_rule(rule, rule_) == "");
}

Judge::~Judge() { CHECK(breaches_ == 0); }

void Judge::check_limits(const Servers& servers) {
  report(servers, breach_of_limits({policy_, layout_, servers, plan_}));
}

void Judge::check_all(const Servers& servers) { report(servers, breach_of(servers)); }

Judge::Census Judge::census_of(const Servers& servers) const {
  Census is{.healthy = servers_where(servers, is_healthy), .working = servers_where(servers, works)};
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const share::Side side = servers[i].group.side;
    const bool is_active = i + backups() < servers.size();
    const bool has_share = policy_.rule == nullptr || servers[i].weight == 0 || rule_.wanted(side) > 0;
    (is_active ? is.active : is.backups) |= 1U << i;
    if (is_active) (has_share ? is.chosen : is.standby) |= 1U << i;
    if (!has_share && (policy_.rolled_back & (1U << side)) != 0) is.rolled_back |= 1U << i;
  }
  return is;
}

bool Judge::meets_floor(Set some, Set all) const {
  const auto count = [](Set set) { return static_cast<std::uint32_t>(std::popcount(set)); };
  return count(some & all) >= floor_of(count(all), policy_.floor_percent);
}

const char* Judge::breach_of(const Servers& servers) {
  const Census is = census_of(servers);
  BackendModel by_socket(policy_, layout_, servers, plan_);
  BackendModel by_file(policy_, Layout::kFile, servers, plan_);
  if (const char* const breach = breach_of_limits(by_socket)) return breach;
  if (policy_.awaits_chosen) {
    const char* const breach = breach_of_pause(is, by_socket);
    return breach != nullptr ? breach : breach_of_pause(is, by_file);
  }
  if (const char* const breach = breach_of_first_step(is, by_socket)) return breach;
  if (policy_.awaits_rules || !policy_.knows_all_sides) {
    const char* const breach = breach_of_start(is, by_socket);
    return breach != nullptr ? breach : breach_of_start(is, by_file);
  }
  // With Layout::kAdded, HAProxy lists the backups in order of priority and picks the right one by itself. In the other
  // layouts, the sidecar enforces the priority by setting weights to 0. It cannot do so in two cases, so check only
  // that the decisions converge:
  //   - A server has no task, so the sidecar leaves its weight alone.
  //   - A server's task is unready or lost, and its priority depends on a connection probe that has not finished.
  const auto is_unprobed = [](const Candidate& s) {
    return s.suspicion > Suspicion::kUnproven && s.probe == Probe::kUnknown;
  };
  const bool has_unprobed = servers_where(servers, is_unprobed) != 0;
  const bool has_stray = servers_where(servers, [](const Candidate& s) { return s.weight == 0; }) != 0;
  if ((has_stray || has_unprobed) && layout_ != Layout::kAdded)
    return by_socket.settle() ? nullptr : "it does not come to rest";
  for (BackendModel* const backend : {&by_socket, &by_file}) {
    if (!backend->settle()) return "it does not come to rest";
    const Set served = served_by(*backend);
    if (const char* const breach = breach_of_floor(is, *backend, served)) return breach;
    if (const char* const breach = breach_of_versions(is, *backend, served)) return breach;
    if (const char* const breach = breach_of_backups(is, *backend, served)) return breach;
  }
  const Set differing = indices_where(servers.size(), [&](std::size_t i) {
    return by_socket.servers()[i].present_weight != by_file.servers()[i].present_weight;
  });
  if (backups() == 0) return differing == 0 ? nullptr : "5: socket and file differ";
  // Compare only the servers that get requests. An idle backup may have weight 0 when managed through the socket,
  // whereas haproxy.cfg keeps it idle through the `backup` keyword and the order of the lines.
  const Set served = served_by(by_file);
  return served == served_by(by_socket) && (differing & served) == 0 ? nullptr
                                                                     : "5: socket and file differ with backups";
}

const char* Judge::breach_of_limits(const BackendModel& first) const {
  const Servers& servers = first.servers();
  const Decisions& decisions = first.decisions();
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const Candidate& s = servers[i];
    const Decision& d = decisions[i];
    const bool is_closed =
        d.weight == 0 && (d.goal == Goal::kAbsent || (d.goal == Goal::kOut && d.mark != Mark::kDrain));
    const bool opens = d.may_open || d.goal == Goal::kInRotation || (s.present_weight == 0 && d.weight > 0) ||
                       (s.mark == Mark::kClosedDrain && d.mark == Mark::kDrain);
    if (s.ownership >= Ownership::kDoubted && !is_closed) return "1: a taken or doubted address can get requests";
    if (s.ownership == Ownership::kPending && opens) return "1: opened without a proof";
    if (s.intent >= Intent::kClose && !is_closed) return "2: closed by its task or an operator, and open";
    if (s.intent == Intent::kDrain && (d.weight > 0 || !is_leaving(d.goal))) return "2: drained, and gets new clients";
    if ((s.mark == Mark::kNone) != (d.mark == Mark::kNone) ||
        (s.mark == Mark::kMaintenance) != (d.mark == Mark::kMaintenance)) {
      return "2: a mark is lost or invented";
    }
    if (policy_.rule == nullptr && backups() == 0 && !depends_on_others(s) && decide_alone(s) != d)
      return "alone it is decided otherwise";
  }
  return nullptr;
}

const char* Judge::breach_of_first_step(const Census& is, const BackendModel& first) const {
  const Servers& servers = first.servers();
  const Set opened = opened_by(first);
  const Set kept = indices_where(servers.size(), [&](std::size_t i) {
    return first.decisions()[i].weight > 0 || first.decisions()[i].cause == Cause::kEjected;
  });
  // The last serving backup may lose its weight if a higher-priority server, which is already up in HAProxy, gets a
  // weight in the same step.
  const Set up = servers_where(
      servers, [](const Candidate& s) { return s.position == Position::kServing || s.takes_bound_clients; });
  const bool hands_over = backups() > 0 && layout_ != Layout::kAdded && (kept & up) != 0;
  if (is.working != 0 && (is.working & kept) == 0 && !hands_over)
    return "4: the last server is closed before another serves";

  if (meets_floor(is.healthy, is.chosen) && (opened & is.standby) != 0)
    return "6: a standby server is opened beside enough healthy chosen ones";
  const Set answering = servers_where(servers, still_answers);
  const Set unready = servers_where(servers, is_unready) & (policy_.outage == OutagePhase::kNone ? ~0U : is.backups);
  if (((is.healthy | (answering & ~unready)) & ~is.rolled_back) != 0 && (opened & is.rolled_back) != 0)
    return "6: a rolled-back server is opened although another works";
  const Set open = servers_where(servers, [](const Candidate& s) { return s.position != Position::kClosed; });
  if (policy_.outage == OutagePhase::kRecovery && (open & is.standby) == 0 && meets_floor(answering, is.chosen) &&
      (opened & is.standby & is.healthy) != 0)
    return "6: a standby server is opened because it came back first";
  const Set serving = servers_where(servers, [](const Candidate& s) { return s.position == Position::kServing; });
  if ((is.healthy & is.chosen) != 0 && (serving & is.active) == 0 && (opened & is.backups) != 0)
    return "backups: one is opened before a healthy active server";
  return nullptr;
}

const char* Judge::breach_of_start(const Census& is, const BackendModel& first) const {
  const Set opened = opened_by(first);
  if ((opened & (is.standby | is.rolled_back)) != 0) return "6: a standby server is opened before all tasks are heard";
  if (!policy_.awaits_rules) return nullptr;
  const Set undrained = indices_where(first.servers().size(), [&](std::size_t i) {
    const Decision& d = first.decisions()[i];
    return (d.goal == Goal::kDrain && d.may_open) || (d.mark == Mark::kDrain && first.servers()[i].mark != d.mark);
  });
  return (opened | undrained) != 0 ? "6: a server is opened before the rule is known" : nullptr;
}

const char* Judge::breach_of_pause(const Census& is, BackendModel& backend) const {
  const Set idle = servers_where(backend.servers(), [](const Candidate& s) { return s.present_weight == 0; });
  if (!backend.settle()) return "it does not come to rest";
  const Set served = served_by(backend);
  if ((served & idle & (is.standby | is.rolled_back)) != 0)
    return "6: another version stands in during a planned pause";
  return (is.healthy & is.chosen & ~served) != 0 ? "6: a planned pause keeps the chosen version out" : nullptr;
}

const char* Judge::breach_of_floor(const Census& is, const BackendModel& settled, Set served) const {
  const Servers& servers = settled.servers();
  const Set failing = servers_where(
      servers, [](const Candidate& s) { return s.position == Position::kServing && is_failing_or_unproven(s); });
  const Set usable =
      is.healthy & ~(policy_.outage == OutagePhase::kRecovery ? is.standby | is.rolled_back : is.rolled_back);
  if (meets_floor(usable, is.active) && (failing & is.active) != 0)
    return "3: a failing or unproven server serves beside enough healthy ones";
  const bool has_backups = policy_.backups.uses_all ? meets_floor(usable, is.backups) : (usable & is.backups) != 0;
  if (has_backups && (failing & is.backups) != 0) return "3: a failing or unproven backup serves beside healthy ones";
  // While a non-backup server gets requests, a backup is expected to take over only if it is fully healthy.
  const Set able = (served & is.active) != 0 ? is.healthy | (is.working & is.active) : is.healthy | is.working;
  if (able != 0 && (served & servers_where(servers, works)) == 0) return "4: the backend is empty";
  return nullptr;
}

const char* Judge::breach_of_versions(const Census& is, const BackendModel& settled, Set served) const {
  if ((is.standby | is.rolled_back) == 0) return nullptr;
  const Servers& servers = settled.servers();
  const Set bound = indices_where(servers.size(), [&](std::size_t i) { return settled.gets_bound_clients(i); });
  const Set stood_in = servers_where(servers, [](const Candidate& s) { return s.has_stood_in; });
  const Set moved = rule_.moves_clients ? ~is.chosen : stood_in;
  const Set reached = served | (bound & moved);
  if (meets_floor(is.healthy, is.chosen) && (reached & is.standby) != 0)
    return "6: a standby version gets requests beside enough healthy chosen servers";
  const Set answering = servers_where(servers, still_answers);
  const Set unready = servers_where(servers, is_unready);
  if (((is.healthy | (answering & ~unready)) & ~is.rolled_back) != 0 && (reached & is.rolled_back) != 0)
    return "6: a rolled-back version gets requests although another server works";
  const Set drained = servers_where(servers, [](const Candidate& s) { return s.intent == Intent::kDrain; });
  if (((is.healthy | drained) & ~bound & ~moved) != 0) return "6: clients are moved although the rule does not say so";

  const Set failed = unready | servers_where(servers, [](const Candidate& s) {
                       return !is_unlimited(s) || is_silent(s) || (s.health >= Health::kOutlier && !s.is_suspect());
                     });
  const Set all = is.active | is.backups;
  if (policy_.outage == OutagePhase::kNone && (failed | is.healthy) == all && is.healthy != 0 &&
      (served & is.healthy) == 0)
    return "6: no healthy server takes over although all others fail";
  const Set accepting = servers_where(
      servers, [](const Candidate& s) { return s.probe == Probe::kAccepts && s.health == Health::kGood; });
  if (unready == all && meets_floor(accepting, is.chosen) && (served & (is.standby | is.rolled_back)) != 0)
    return "6: a standby version keeps the requests because it failed last";
  return nullptr;
}

const char* Judge::breach_of_backups(const Census& is, const BackendModel& settled, Set served) const {
  if (is.backups == 0) return nullptr;
  const Set serving = served & is.backups;
  const Set healthy = is.healthy & ~is.rolled_back;
  if (serving != 0 && ((served | healthy) & is.active) != 0) return "backups: one serves although an active server can";
  if (policy_.backups.uses_all) {
    if (serving != 0 && (healthy & ~serving) != 0) return "backups: a healthy one is idle despite `option allbackups`";
  } else if (serving != 0 && (!std::has_single_bit(serving) || (healthy & (serving - 1)) != 0)) {
    return "backups: another serves than the first healthy one";
  }
  const Set idle =
      indices_where(settled.servers().size(), [&](std::size_t i) { return settled.decisions()[i].is_idle_backup; });
  if ((idle & serving) != 0 || (healthy & is.backups & ~serving & ~idle) != 0)
    return "backups: the wrong one is shown as idle";
  return nullptr;
}

void Judge::report(const Servers& servers, const char* breach) {
  if (breach == nullptr) return;
  ++breaches_;
  static std::vector<const char*> reported;  // Print only the first example of each kind of violation.
  if (std::find(reported.begin(), reported.end(), breach) != reported.end()) return;
  reported.push_back(breach);
  std::string text = std::string(breach) + "; rule " + std::string(rule_text_) + field("floor", policy_.floor_percent) +
                     field("ejects", policy_.ejects) + field("outage", policy_.outage) +
                     field("knows_all", policy_.knows_all_sides) + field("awaits", policy_.awaits_rules) +
                     field("pause", policy_.awaits_chosen) + field("backups", backups()) +
                     field("all", policy_.backups.uses_all) + field("layout", layout_);
  for (const Candidate& s : servers) {
    text += "\n" + field("ownership", s.ownership) + field("intent", s.intent) + field("mark", s.mark) +
            field("suspicion", s.suspicion) + field("probe", s.probe) + field("health", s.health) +
            field("position", s.position) + field("verified", s.is_verified) + field("fresh", s.is_fresh) +
            field("uncounted", s.is_uncounted) + field("side", s.group.side) + field("local", s.group.is_local) +
            field("weight", s.weight) + field("bound", s.takes_bound_clients) + field("stood_in", s.has_stood_in);
  }
  FAIL_CHECK(text);
}

}  // namespace shoal::sidecar::decide_laws_test
