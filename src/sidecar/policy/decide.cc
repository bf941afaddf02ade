#include "sidecar/policy/decide.h"

#include <algorithm>
#include <optional>
#include <tuple>

namespace shoal::sidecar {
namespace {

constexpr int kTiers = 4;

unsigned bit_of(Rank rank) { return 1U << static_cast<unsigned>(rank); }
bool is_confirmed(const Candidate& server) { return !server.is_suspect() || server.probe == Probe::kAccepts; }

/// Like a drained one, it outlasts a slight suspicion. The floor does not keep it through a graver one.
bool stays_for_bound_clients(const Candidate& server) {
  return server.takes_bound_clients && server.position == Position::kClosed && server.suspicion == Suspicion::kSlight;
}

Goal limit_of(const Candidate& server) {
  if (server.intent == Intent::kIgnore) return Goal::kNone;
  if (server.intent == Intent::kRemove) return Goal::kAbsent;
  if (server.intent == Intent::kClose || server.ownership >= Ownership::kDoubted) return Goal::kOut;
  if (server.is_suspect() && server.probe == Probe::kDead) return Goal::kOut;
  // The floor keeps only what takes new clients.
  const bool is_drained = server.intent == Intent::kDrain || server.mark != Mark::kNone;
  if (is_drained && server.suspicion > Suspicion::kSlight) return Goal::kOut;
  if (server.intent == Intent::kDrain) return Goal::kDrain;
  const bool is_closed = server.position == Position::kClosed && !stays_for_bound_clients(server);
  if (!is_drained && server.is_suspect() && is_closed) return Goal::kOut;
  if (server.weight == 0) return Goal::kNone;
  return server.may_open() ? Goal::kInRotation : Goal::kUnverified;
}

/// Returns true if the server's task is lost and its address may have been reused. An accepted connection then does
/// not show that the server lives.
bool may_be_a_stranger(const Candidate& server) {
  const bool is_lost =
      server.cause == Cause::kSilent || server.cause == Cause::kFailed || server.cause == Cause::kKeyGone;
  return is_lost && server.ownership == Ownership::kDoubted;
}

Rank rank_of(const Candidate& server, Goal limit) {
  if (server.intent != Intent::kServe || server.mark != Mark::kNone) return Rank::kOutside;
  if (limit == Goal::kOut) return server.is_suspect() && server.probe != Probe::kDead ? Rank::kMissing : Rank::kOutside;
  if (server.suspicion == Suspicion::kUnproven) return Rank::kUnproven;
  if (server.suspicion > Suspicion::kSlight) {
    if (server.probe == Probe::kUnknown) return Rank::kUnprobed;
    if (server.health == Health::kDown) return Rank::kSuspectDown;
    if (server.probe == Probe::kSilent) return Rank::kSilent;
    if (server.health == Health::kUseless) return Rank::kUseless;
    if (server.health < Health::kOutlier) return server.suspicion == Suspicion::kUnready ? Rank::kUnready : Rank::kLost;
  }
  if (server.health == Health::kOutlier) return Rank::kOutlier;
  if (server.health == Health::kEjected) return Rank::kEjected;
  if (server.position == Position::kClosed && !server.may_open()) {
    return server.weight > 0 ? Rank::kUnavailable : Rank::kOutside;
  }
  return server.health == Health::kDown ? Rank::kUnavailable : Rank::kHealthy;
}

/// Steps 1 and 2: all that does not depend on other servers.
Decision apply_limits(const Candidate& server) {
  Decision out{.goal = limit_of(server), .mark = server.mark, .cause = server.cause, .may_open = server.may_open()};
  out.rank = rank_of(server, out.goal);
  if (server.mark == Mark::kDrain && out.goal == Goal::kOut) out.mark = Mark::kClosedDrain;
  if (server.mark == Mark::kClosedDrain && out.goal != Goal::kOut && out.may_open) out.mark = Mark::kDrain;
  const bool is_beside_floor = out.goal == Goal::kDrain || (out.goal != Goal::kOut && stays_for_bound_clients(server));
  if (server.is_suspect() && server.mark == Mark::kNone && !is_beside_floor) {
    const bool may_return = out.rank == Rank::kMissing && server.position != Position::kClosed;
    out.hold = out.goal != Goal::kOut ? Hold::kWaiting : may_return ? Hold::kSuspended : Hold::kReleased;
  }
  if (out.goal == Goal::kNone) out.weight = server.present_weight;
  if (out.goal == Goal::kInRotation || (out.goal == Goal::kUnverified && server.present_weight > 0))
    out.weight = server.weight;
  return out;
}

/// One that accepts connections may be cut off from this sidecar alone, and waits in maintenance for its task.
void delete_if_expired(const Candidate& server, bool has_enough_others, Decision& out) {
  if (out.goal != Goal::kOut || server.expiry == Expiry::kNone || out.standby != Standby::kNo) return;
  const bool is_forgotten = server.expiry == Expiry::kForgotten;
  const bool is_over = !server.is_suspect() || server.intent != Intent::kServe ||
                       (server.mark != Mark::kNone        ? is_forgotten
                        : server.probe == Probe::kAccepts ? is_forgotten && has_enough_others
                                                          : server.probe != Probe::kUnknown);
  if (is_over) out.goal = Goal::kAbsent;
}

/// Steps 3 and 4.
class BackendDecision {
 public:
  BackendDecision(const BackendPolicy& policy, std::span<const Candidate> servers, std::span<Decision> out)
      : policy_(policy), servers_(servers), out_(out) {}

  BackendSummary run(share::WeightPlan& plan) {
    each([this](Candidate server, Decision& out) {
      // Under such a rule standby is maintenance. Without a rule every tier is 0.
      if (tier_of(server) > 0 && policy_.rule->moves_clients) server.takes_bound_clients = false;
      out = apply_limits(server);
      ranks_ |= bit_of(out.rank);
    });
    if (policy_.rule != nullptr) choose_active_tier();
    count_active();
    if (policy_.rule != nullptr && policy_.knows_all_sides && !policy_.awaits_rules) choose_stand_ins();
    summary_.staying = summary_.healthy;
    for (auto rank = static_cast<unsigned>(Rank::kUnproven); rank < static_cast<unsigned>(Rank::kUnavailable); ++rank) {
      if ((ranks_ >> rank & 1U) != 0) fill_floor(static_cast<Rank>(rank));
    }
    if (policy_.rule != nullptr) set_weights(plan);
    each([this](const Candidate& server, Decision& out) {
      delete_if_expired(server, summary_.healthy >= summary_.least, out);
    });
    return summary_;
  }

 private:
  template <typename Visit>
  void each(Visit&& visit) {
    for (std::size_t i = 0; i < servers_.size(); ++i) visit(servers_[i], out_[i]);
  }

  /// Some server has a rank in this range.
  [[nodiscard]] bool has(Rank first, Rank last) const { return (ranks_ & (2 * bit_of(last) - bit_of(first))) != 0; }
  /// 0 for sides with a share; then the standby, in the order in which share/weights.h falls back on it.
  [[nodiscard]] int tier_of(const Candidate& server) const {
    const share::Side side = server.group.side;
    if (policy_.rule == nullptr || server.weight == 0 || policy_.rule->wanted(side) > 0) return 0;
    return side == share::kOthers ? 1 : side == share::kUndecided ? 2 : 3;
  }
  /// It gets requests, or will without further ado.
  [[nodiscard]] static bool can_serve(const Candidate& server) {
    return server.health != Health::kDown && (server.position != Position::kClosed || server.may_open());
  }
  [[nodiscard]] bool serves_now(const Candidate& server) const {
    return policy_.is_atomic ? can_serve(server) : server.position == Position::kServing && can_serve(server);
  }
  /// It seems to fail, and ejection needs peers with traffic to compare it with.
  [[nodiscard]] bool needs_peers(const Candidate& server) const {
    return policy_.ejects && (server.health == Health::kOnTrial || server.health == Health::kUseless);
  }
  [[nodiscard]] bool is_failing(const Candidate& server, const Decision& out) const {
    return needs_peers(server) || out.rank == Rank::kUnready ||
           (out.rank >= Rank::kOutlier && out.rank <= Rank::kSilent);
  }

  void choose_active_tier() {
    int best = 2 * kTiers;
    each([&](const Candidate& server, const Decision& out) {
      if (out.rank >= Rank::kUnavailable) return;
      const bool is_last_resort = out.rank >= Rank::kSilent || !can_serve(server);
      best = std::min(best, tier_of(server) + (is_last_resort ? kTiers : 0));
    });
    active_tier_ = policy_.knows_all_sides ? best % kTiers : 0;
  }

  /// No standby server steps in for one that awaits its probe, unless a failing one would have to stay meanwhile.
  [[nodiscard]] bool is_untroubled(const Candidate& server, Rank rank) const {
    const bool has_failing = has(Rank::kUnproven, Rank::kUnready) || has(Rank::kOutlier, Rank::kSuspectDown);
    if (rank == Rank::kUnprobed) return can_serve(server) ? !has(Rank::kUnproven, Rank::kUnready) : !has_failing;
    return rank == Rank::kHealthy && !needs_peers(server) && (is_confirmed(server) || !has_failing);
  }

  void count_active() {
    std::uint32_t silent = 0;
    each([&](const Candidate& server, const Decision& out) {
      const bool is_idle = out.rank == Rank::kUnproven && server.position == Position::kClosed && !server.may_open();
      if (out.rank == Rank::kOutside || is_idle || tier_of(server) != active_tier_) return;
      const bool is_silent = server.suspicion > Suspicion::kSlight && server.probe == Probe::kSilent;
      if (!server.is_uncounted) ++summary_.size;
      if (!server.is_uncounted && (is_silent || may_be_a_stranger(server))) ++silent;
      if (out.rank == Rank::kLost || out.rank == Rank::kUnproven) summary_.has_lost_server = true;
      if (out.rank == Rank::kHealthy) count_healthy(server);
      // One without a task may be what an earlier sidecar had yet to delete of a retired version.
      const bool leaves_no_gap = out.rank == Rank::kMissing &&
                                 (server.is_uncounted || (server.weight == 0 && server.probe != Probe::kAccepts));
      if (is_untroubled(server, out.rank)) {
        ++untroubled_;
      } else if (!is_silent && out.rank != Rank::kUnavailable && !leaves_no_gap) {
        ++troubled_;
      }
    });
    summary_.least = floor_of(summary_.size, policy_.floor_percent);
    least_of_living_ = floor_of(summary_.size - silent, policy_.floor_percent);
  }

  void count_healthy(const Candidate& server) {
    ++summary_.healthy;
    if (serves_now(server) && is_confirmed(server)) ++serving_;
    has_working_ = has_working_ || server.health != Health::kUseless;
  }

  /// As many as the floor lacks because of failing or lost servers.
  void choose_stand_ins() {
    std::uint32_t lacking = std::min(troubled_, summary_.least - std::min(summary_.least, untroubled_));
    for (int tier = active_tier_ + 1; tier < kTiers; ++tier) {
      each([&](const Candidate& server, Decision& out) {
        if (out.rank != Rank::kHealthy || !is_confirmed(server) || tier_of(server) != tier) return;
        if (summary_.has_lost_server && !server.is_fresh) return;
        if (lacking == 0) {
          ++spare_standby_;
          return;
        }
        --lacking;
        out.stands_in = true;
        count_healthy(server);
      });
    }
  }

  /// How many better servers make one of this rank needless.
  [[nodiscard]] std::uint32_t enough_for(Rank rank) const {
    if (rank == Rank::kUseless && has_working_) return 1;
    // Silent servers count only against the loss of further tasks, in case it is the sidecar that is cut off.
    if (rank == Rank::kUnready || (rank >= Rank::kOutlier && rank <= Rank::kUseless)) return least_of_living_;
    return rank >= Rank::kSilent ? summary_.least - std::min(summary_.least - 1, spare_standby_) : summary_.least;
  }

  void fill_floor(Rank rank) {
    const bool yields = policy_.relief != Relief::kNone && summary_.staying == 0 && yields_to_relief(rank);
    const std::uint32_t enough = yields ? 0 : enough_for(rank);
    const std::uint32_t serving_before = serving_;
    each([&](const Candidate& server, Decision& out) {
      if (out.rank != rank) return;
      const bool is_ejection =
          (rank == Rank::kOutlier || rank == Rank::kEjected) && server.suspicion <= Suspicion::kSlight;
      // Unproven servers do not displace each other: their tasks may yet answer.
      const bool is_unproven = rank == Rank::kUnproven;
      const bool is_needed = rank == Rank::kUnprobed || (is_unproven ? summary_.healthy : summary_.staying) < enough;
      const bool is_relieved =
          yields ? policy_.relief == Relief::kServing : (is_unproven ? serving_before : serving_) >= enough;
      // An ejection need not wait for HAProxy, since it can be undone; but a suspect that is closed stays closed.
      if (!is_needed &&
          (is_relieved || (is_ejection && !server.is_suspect()) || server.position == Position::kClosed)) {
        out.goal = Goal::kOut;
        out.weight = 0;
        if (is_ejection) out.cause = Cause::kEjected;
        if (out.hold != Hold::kNone) out.hold = Hold::kReleased;
        return;
      }
      if (is_unproven && tier_of(server) > active_tier_) return;  // It stays on standby.
      out.is_deferred = !is_needed;
      if (is_needed && out.hold == Hold::kWaiting && rank != Rank::kUnprobed && !is_ejection) out.hold = Hold::kHeld;
      if (is_needed && can_serve(server)) ++summary_.staying;
      if (serves_now(server) && (is_needed || tier_of(server) == active_tier_)) ++serving_;
    });
  }

  /// It is among those that the requests are divided between, or on standby.
  [[nodiscard]] static bool is_planned(const Candidate& server, const Decision& out) {
    return out.rank < Rank::kUnavailable && wants_rotation(out.goal) && !out.is_deferred && can_serve(server);
  }

  /// It serves for the floor's sake, beside a tier that is not its own.
  [[nodiscard]] bool is_guest(const Candidate& server, const Decision& out) const {
    return out.stands_in ||
           (out.rank > Rank::kUnproven && out.rank < Rank::kUnavailable && tier_of(server) != active_tier_);
  }

  /// The side whose share guests take part in: the largest that has a working server, if any has.
  void choose_lead_side() {
    std::optional<std::tuple<bool, int, bool, int>> best;
    std::uint32_t local = 0, local_with_errors = 0;
    each([&](const Candidate& server, const Decision& out) {
      if (!is_planned(server, out) || (tier_of(server) != active_tier_ && !is_guest(server, out))) return;
      const std::tuple key(is_guest(server, out), tier_of(server), is_failing(server, out),
                           -int{policy_.rule->wanted(server.group.side)});
      if (!best || key < *best) {
        best = key;
        lead_side_ = server.group.side;
      }
      const bool has_errors = is_failing(server, out) || (policy_.ejects && server.health == Health::kErrors);
      local += server.group.is_local ? 1 : 0;
      local_with_errors += server.group.is_local && has_errors ? 1 : 0;
    });
    prefers_zone_ = local_with_errors == 0 || 2 * local_with_errors < local;
  }

  /// A side that only has failing servers does not keep a larger share than a working one.
  [[nodiscard]] share::Group group_of(const Candidate& server, const Decision& out) const {
    share::Group group = server.group;
    group.is_local = group.is_local && prefers_zone_;
    if (!lead_side_) return group;
    if (is_guest(server, out) ||
        (is_failing(server, out) && policy_.rule->wanted(group.side) > policy_.rule->wanted(*lead_side_))) {
      group.side = *lead_side_;
    }
    return group;
  }

  void set_weights(share::WeightPlan& plan) {
    choose_lead_side();
    bool has_unknown_side = false;  // A server without a task serves.
    bool needs_standby = active_tier_ > 0;
    plan.reset();
    each([&](const Candidate& server, const Decision& out) {
      if (out.goal == Goal::kNone && out.rank < Rank::kUnavailable && can_serve(server)) has_unknown_side = true;
      if (!is_planned(server, out)) return;
      needs_standby = needs_standby || is_guest(server, out);
      summary_.sides |= static_cast<std::uint8_t>(1U << server.group.side);
      plan.add(group_of(server, out), server.weight);
    });
    plan.solve(*policy_.rule, policy_.knows_all_sides && (!has_unknown_side || needs_standby));

    bool has_serving = false;
    each([&](const Candidate& server, Decision& out) {
      if (!wants_rotation(out.goal)) return;
      out.weight = plan.weight(group_of(server, out), server.weight);
      has_serving |= out.weight > 0 && out.rank < Rank::kSilent && is_planned(server, out) && serves_now(server);
    });
    const bool is_frozen = has_unknown_side && !policy_.knows_all_sides;
    each([&](const Candidate& server, Decision& out) {
      if (wants_rotation(out.goal)) finish_weight(server, out, is_frozen || (out.weight == 0 && !has_serving));
    });
  }

  void finish_weight(const Candidate& server, Decision& out, bool must_wait) const {
    const bool is_open = server.present_weight > 0;
    out.is_deferred = out.is_deferred || policy_.awaits_rules || (is_open && must_wait);
    if (out.is_deferred) {
      if (!is_open) out.goal = Goal::kUnverified;
      out.weight = server.present_weight;
    } else if (out.weight > 0) {
      if (out.goal == Goal::kUnverified && !is_open) out.weight = 0;
    } else if (!policy_.rule->moves_clients) {
      out.standby = Standby::kWithoutWeight;
    } else {
      if (out.goal == Goal::kInRotation && out.hold == Hold::kNone) out.standby = Standby::kInMaintenance;
      if (out.mark == Mark::kDrain) out.mark = Mark::kClosedDrain;
      out.goal = Goal::kOut;
      out.cause = Cause::kStandby;
    }
  }

  const BackendPolicy& policy_;
  std::span<const Candidate> servers_;
  std::span<Decision> out_;
  BackendSummary summary_;
  unsigned ranks_ = 0;   // A bit for each that occurs.
  int active_tier_ = 0;  // Servers of later tiers are on standby.
  std::uint32_t least_of_living_ = 1;
  std::uint32_t serving_ = 0;  // Of those that stay, HAProxy shows so many in rotation.
  std::uint32_t troubled_ = 0;
  std::uint32_t untroubled_ = 0;
  std::uint32_t spare_standby_ = 0;
  bool has_working_ = false;
  bool prefers_zone_ = true;
  std::optional<share::Side> lead_side_;
};

}  // namespace

std::uint32_t floor_of(std::uint32_t size, std::uint32_t percent) {
  return std::max<std::uint32_t>(1, static_cast<std::uint32_t>((std::uint64_t{size} * percent + 99) / 100));
}

bool passes_limits(const Candidate& server) { return server.mark == Mark::kNone && wants_rotation(limit_of(server)); }

bool depends_on_others(const Candidate& server) {
  const Rank rank = rank_of(server, limit_of(server));
  if (rank == Rank::kMissing) return server.expiry == Expiry::kForgotten && server.probe == Probe::kAccepts;
  return rank > Rank::kHealthy && rank < Rank::kUnavailable && rank != Rank::kUnprobed;
}

BackendSummary decide(const BackendPolicy& policy, std::span<const Candidate> servers, std::span<Decision> out,
                      share::WeightPlan& plan) {
  SHOAL_ASSERT(servers.size() == out.size());
  return BackendDecision(policy, servers, out).run(plan);
}

Decision decide_alone(const Candidate& server) {
  Decision out = apply_limits(server);
  delete_if_expired(server, false, out);
  return out;
}

}  // namespace shoal::sidecar
