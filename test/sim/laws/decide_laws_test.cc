// `decide` against the laws of docs/concepts.md, for every input of one server, and for every combination of two and of
// three servers in states that can occur. Three servers are tried under all policies only with SHOAL_LAWS=all.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "sidecar/policy/decide.h"

namespace shoal::sidecar::decide_laws_test {
namespace {

constexpr share::Side kNamed = 0;  // By the rules below. The others have a small share, or stand by.
using Servers = InlineVector<Candidate, 3>;
using Decisions = std::array<Decision, 3>;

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
    const int group = up_to(3);  // The last has no task.
    if (rest > 0) return;
    if (server.takes_bound_clients && server.position != Position::kClosed) continue;
    server.group = {.side = group < 2 ? kNamed : share::kOthers, .is_local = group == 1, .zone = group == 1 ? 1U : 0U};
    server.weight = group == 3 ? 0 : 100;
    server.present_weight = server.position == Position::kClosed ? 0 : 100;
    visit(server);
  }
}

bool is_unlimited(const Candidate& s) {
  return s.ownership < Ownership::kDoubted && s.intent == Intent::kServe && s.mark == Mark::kNone &&
         s.probe != Probe::kDead;
}
bool is_healthy(const Candidate& s) {
  return is_unlimited(s) && s.may_open() && s.is_fresh && s.suspicion == Suspicion::kNone && s.health == Health::kGood;
}
bool is_failing_or_unproven(const Candidate& s) {
  if (s.suspicion > Suspicion::kUnproven) return s.probe != Probe::kUnknown;
  return s.suspicion == Suspicion::kUnproven || s.health == Health::kOutlier || s.health == Health::kEjected;
}

/// Leaves out what contradicts itself, and differences that only the server's own limits look at.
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

class Judge {
 public:
  Judge(std::uint32_t floor, std::string_view rule, bool ejects) : policy_{.floor_percent = floor, .ejects = ejects} {
    name_ = "floor " + std::to_string(floor) + ", rule " + std::string(rule) + (ejects ? ", eject" : "");
    if (rule != "none") policy_.rule = &rule_;
    if (rule != "none") REQUIRE(share::parse_rule(rule, rule_) == "");
  }
  Judge(const Judge&) = delete;
  ~Judge() { CHECK(breaches_ == 0); }

  void check_limits(const Servers& servers) { report(servers, breach_of_limits(servers, run(servers, false))); }
  void check_all(const Servers& servers) { report(servers, breach_of(servers)); }

 private:
  Decisions run(const Servers& servers, bool is_atomic) {
    Decisions out;
    policy_.is_atomic = is_atomic;
    decide(policy_, {servers.begin(), servers.size()}, {out.data(), servers.size()}, plan_);
    return out;
  }

  /// HAProxy follows the decisions until they open and close nothing more. False if that does not end.
  bool settle(Servers& servers, Decisions decisions, bool is_atomic) {
    for (int round = 0; round < 6; ++round) {
      bool has_changed = false;
      for (std::size_t i = 0; i < servers.size(); ++i) {
        Candidate& s = servers[i];
        const Position open = s.health == Health::kDown ? Position::kOpening : Position::kServing;
        const Position next = decisions[i].weight > 0  ? open
                              : decisions[i].is_kept() ? Position::kOpening
                                                       : Position::kClosed;
        has_changed = has_changed || next != s.position;
        s.position = next;
        s.takes_bound_clients = s.takes_bound_clients && wants_rotation(decisions[i].goal);
        s.present_weight = decisions[i].weight;
      }
      if (!has_changed) return true;
      decisions = run(servers, is_atomic);
    }
    return false;
  }

  [[nodiscard]] const char* breach_of_limits(const Servers& servers, const Decisions& decisions) const {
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
      if (s.intent == Intent::kDrain && (d.weight > 0 || !is_leaving(d.goal)))
        return "2: drained, and gets new clients";
      if ((s.mark == Mark::kNone) != (d.mark == Mark::kNone) ||
          (s.mark == Mark::kMaintenance) != (d.mark == Mark::kMaintenance)) {
        return "2: a mark is lost or invented";
      }
      if (policy_.rule == nullptr && !depends_on_others(s) && decide_alone(s) != d)
        return "alone it is decided otherwise";
    }
    return nullptr;
  }

  const char* breach_of(const Servers& servers) {
    const auto count = [](const Servers& of, auto is_it) {
      return static_cast<std::uint32_t>(std::count_if(of.begin(), of.end(), is_it));
    };
    const auto works = [](const Candidate& s) {
      return is_unlimited(s) && s.position == Position::kServing &&
             (s.probe != Probe::kSilent || s.suspicion == Suspicion::kSlight);
    };
    const Decisions first = run(servers, false);
    if (const char* const breach = breach_of_limits(servers, first)) return breach;
    bool has_gap = count(servers, works) > 0;
    for (std::size_t i = 0; i < servers.size(); ++i) {
      if (works(servers[i]) && (first[i].weight > 0 || first[i].cause == Cause::kEjected)) has_gap = false;
    }
    if (has_gap) return "4: the last server is closed before another serves";

    Servers by_socket = servers, by_file = servers;
    if (!settle(by_socket, first, false) || !settle(by_file, run(servers, true), true))
      return "it does not come to rest";
    for (const Servers* const settled : {&by_socket, &by_file}) {
      const auto serves_badly = [](const Candidate& s) {
        return s.position == Position::kServing && is_failing_or_unproven(s);
      };
      const bool has_enough =
          count(servers, is_healthy) >= floor_of(static_cast<std::uint32_t>(servers.size()), policy_.floor_percent);
      if (has_enough && count(*settled, serves_badly) > 0)
        return "3: a failing or unproven server serves beside enough healthy ones";
      if (count(servers, works) + count(servers, is_healthy) > 0 && count(*settled, works) == 0)
        return "4: the backend is empty";
    }
    const auto is_same = [](const Candidate& a, const Candidate& b) { return a.present_weight == b.present_weight; };
    return std::equal(by_socket.begin(), by_socket.end(), by_file.begin(), is_same) ? nullptr
                                                                                    : "5: socket and file differ";
  }

  void report(const Servers& servers, const char* breach) {
    if (breach == nullptr) return;
    ++breaches_;
    static std::vector<const char*> reported;  // One example of each is enough.
    if (std::find(reported.begin(), reported.end(), breach) != reported.end()) return;
    reported.push_back(breach);
    std::string text = std::string(breach) + "; " + name_;
    for (const Candidate& s : servers) {
      const auto field = [](const char* name, auto value) {
        return std::string(" ") + name + "=" + std::to_string(static_cast<int>(value));
      };
      text += "\n" + field("ownership", s.ownership) + field("intent", s.intent) + field("mark", s.mark) +
              field("suspicion", s.suspicion) + field("probe", s.probe) + field("health", s.health) +
              field("position", s.position) + field("verified", s.is_verified) + field("fresh", s.is_fresh) +
              field("uncounted", s.is_uncounted) + field("side", s.group.side) + field("local", s.group.is_local) +
              field("weight", s.weight) + field("bound", s.takes_bound_clients);
    }
    FAIL_CHECK(text);
  }

  BackendPolicy policy_;
  share::Rule rule_;
  share::WeightPlan plan_;
  std::string name_;
  std::uint64_t breaches_ = 0;
};

constexpr std::array kRules{"none", "v=2 100%", "v=2 100% move-clients", "v=2 80%", ""};  // The last: zones alone.

void try_combinations(Judge& judge, std::size_t size) {
  static const std::vector<Candidate> states = [] {
    std::vector<Candidate> out;
    each_candidate([&out](const Candidate& s) { is_distinct_state(s) ? out.push_back(s) : void(); });
    MESSAGE(out.size(), " states of a server");
    return out;
  }();
  Servers servers;
  while (servers.size() < size) servers.push_back({});
  // The order only chooses among servers of one rank, so three are tried in one order.
  for (std::size_t a = 0; a < states.size(); ++a) {
    servers[0] = states[a];
    if (size == 1) judge.check_all(servers);
    for (std::size_t b = size == 2 ? 0 : a; size > 1 && b < states.size(); ++b) {
      servers[1] = states[b];
      if (size == 2) judge.check_all(servers);
      for (std::size_t c = b; size == 3 && c < states.size(); ++c) {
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
        Judge judge(floor, rule, ejects);
        try_combinations(judge, size);
      }
    }
  }
}

}  // namespace

TEST_CASE("No input of a server gets past its limits") {
  for (const char* const rule : {kRules[0], kRules[2]}) {
    Judge judge(50, rule, true);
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
  Judge(100, kRules[2], false).check_all(servers);
}

TEST_CASE("The laws hold for any three servers") {
  if (std::getenv("SHOAL_LAWS") != nullptr) return try_all_policies(3);
  for (const auto& [floor, rule] : {std::pair(50U, kRules[0]), {50U, kRules[1]}, {0U, kRules[1]}}) {
    Judge judge(floor, rule, true);
    try_combinations(judge, 3);
  }
}

}  // namespace shoal::sidecar::decide_laws_test
