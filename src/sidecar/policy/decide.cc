// Implements decide(), which chooses the state and weight of every server in a backend. decide.h has a worked example
// and lists the numbered steps. The comments here use these terms:
//
//   floor     The minimum number of servers that must stay in rotation, even if they are failing.
//   side      The tasks of one version, to which the backend's rule gives a share of the requests.
//   standby   A server whose side has 0% is on standby.
//   tier      A side's place in the fallback order: sides with a share, then standby sides, then rolled-back sides.
//   barred    A rolled-back server is barred from getting requests while any other version works. In a planned pause
//             of the chosen version, the standby servers are barred too.
//   suspect   The server's task is unready, or the sidecar has lost contact with it.
//   unproven  The task has not yet confirmed that it owns the server's address.
#include "sidecar/policy/decide.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "sidecar/policy/backups.h"
#include "sidecar/policy/tiers.h"

namespace shoal::sidecar {
namespace {

unsigned bit_of(Rank rank) { return 1U << static_cast<unsigned>(rank); }
bool is_confirmed(const Candidate& server) { return !server.is_suspect() || server.probe == Probe::kAccepts; }

/// Returns true if the server gets only sticky clients, and should keep them because there is only a weak sign of
/// failure, such as its task's connection to the sidecar closing. Any stronger suspicion takes such a server out,
/// regardless of the floor.
bool stays_for_bound_clients(const Candidate& server) {
  return server.takes_bound_clients && server.position == Position::kClosed && server.suspicion == Suspicion::kSlight;
}

Goal limit_of(const Candidate& server) {
  if (server.intent == Intent::kIgnore) return Goal::kNone;
  if (server.intent == Intent::kRemove) return Goal::kAbsent;
  if (server.intent == Intent::kClose || server.ownership >= Ownership::kDoubted) return Goal::kOut;
  if (server.is_suspect() && server.probe == Probe::kDead) return Goal::kOut;
  // A drained server gets no new clients, so the floor does not protect it.
  const bool is_drained = server.intent == Intent::kDrain || server.mark != Mark::kNone;
  if (is_drained && server.suspicion > Suspicion::kSlight) return Goal::kOut;
  if (server.intent == Intent::kDrain) return Goal::kDrain;
  const bool is_closed = server.position == Position::kClosed && !stays_for_bound_clients(server);
  if (!is_drained && server.is_suspect() && is_closed) return Goal::kOut;
  if (server.weight == 0) return Goal::kNone;
  return server.may_open() ? Goal::kInRotation : Goal::kUnverified;
}

/// Returns true if contact with the task is lost and another program may have its address. A successful connection to
/// that address does not prove that the server is alive.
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

/// Applies the limits and ranks the server (steps 1 and 2). Neither depends on other servers.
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

/// Keeps a server in maintenance while its protection is not in force. It counts as on standby if it is healthy. The
/// other servers need no other plan, because none is taken out before HAProxy shows its replacement in rotation.
void close_if_unprotected(const Candidate& server, Decision& out) {
  if (!server.lacks_protection || out.goal == Goal::kOut || out.goal == Goal::kAbsent) return;
  const bool is_healthy = out.goal == Goal::kInRotation && out.hold == Hold::kNone;
  out.awaits_protection = wants_rotation(out.goal) && out.weight > 0 && !out.is_idle_backup;
  out.standby = is_healthy ? Standby::kInMaintenance : Standby::kNo;
  if (out.hold != Hold::kNone) out.hold = Hold::kReleased;
  if (out.mark == Mark::kDrain) out.mark = Mark::kClosedDrain;
  if (out.goal != Goal::kDrain) out.cause = Cause::kWithheld;
  out.goal = Goal::kOut;
  out.weight = 0;
  out.is_deferred = false;
}

/// Deletes a server whose task has been gone for too long. A server that still accepts connections stays in maintenance
/// for longer, because its task may be unreachable only from this sidecar.
void delete_if_expired(const Candidate& server, bool has_enough_others, Decision& out) {
  if (out.goal != Goal::kOut || server.expiry == Expiry::kNone || out.standby != Standby::kNo) return;
  const bool is_forgotten = server.expiry == Expiry::kForgotten;
  const bool is_over = !server.is_suspect() || server.intent != Intent::kServe ||
                       (server.mark != Mark::kNone        ? is_forgotten
                        : server.probe == Probe::kAccepts ? is_forgotten && has_enough_others
                                                          : server.probe != Probe::kUnknown);
  if (is_over) out.goal = Goal::kAbsent;
}

bool is_ejection(const Candidate& server, Rank rank) {
  return (rank == Rank::kOutlier || rank == Rank::kEjected) && server.suspicion <= Suspicion::kSlight;
}

/// Takes out an unhealthy server that the backend does not need.
void release(const Candidate& server, Decision& out) {
  out.goal = Goal::kOut;
  out.weight = 0;
  if (is_ejection(server, out.rank)) out.cause = Cause::kEjected;
  if (out.hold != Hold::kNone) out.hold = Hold::kReleased;
}

void keep_present_weight(const Candidate& server, Decision& out) {
  out.is_deferred = true;
  out.weight = server.present_weight;
  if (out.weight == 0) out.goal = Goal::kUnverified;
}

/// Relief says whether the backups can take over from the active servers, or the active servers from the backups.
enum class Relief : std::uint8_t { kNone, kReady, kServing };

enum class ServerRole : std::uint8_t { kActive, kBackup };

/// RolePlan applies the floor and computes the weights (steps 4 and 5), for either the active servers or the backups.
/// It skips barred servers.
class RolePlan {
 public:
  RolePlan(ServerRole role, const BackendPolicy& policy, const Tiers& tiers, std::span<const Candidate> servers,
           std::span<Decision> out)
      : policy_(policy),
        tiers_(tiers),
        servers_(servers),
        out_(out),
        role_(role),
        has_shares_(role == ServerRole::kActive && policy.rule != nullptr),
        ejects_(role == ServerRole::kActive && policy.ejects),
        floor_percent_(role == ServerRole::kActive || policy.backups.uses_all ? policy.floor_percent : 0) {
    // A backup normally takes over from failing active servers only if it is fully healthy. After a rollback, it is
    // enough that the backup seems to work. Such a backup already causes the rolled-back servers to be barred, so if it
    // could not take over either, the failing servers would have no replacement.
    const bool must_relieve = role == ServerRole::kBackup && policy.rolled_back != 0;
    // While a hand-written server in haproxy.cfg serves, a backup in a `server-template` slot never gets a weight.
    // Count the backups as serving, so that failing active servers do not wait for them forever.
    bool is_serving = role == ServerRole::kBackup && policy.has_static_server;
    each([&](const Candidate& server, const Decision& ranked) {
      ranks_ |= bit_of(ranked.rank);
      has_sound_server_ |= ranked.rank <= Rank::kUnproven && serves_now(server);
      if (ranked.rank != Rank::kHealthy && !(must_relieve && seems_to_work(ranked.rank) && server.can_serve())) return;
      if (must_relieve || server.suspicion == Suspicion::kNone) offer_ = Relief::kReady;
      // The server that is in rotation need not be the one that set `offer_`. For example, a slightly suspect backup
      // may be serving because it has priority over a healthy backup.
      is_serving = is_serving || (serves_now(server) && (must_relieve || is_confirmed(server)));
    });
    if (offer_ == Relief::kReady && is_serving) offer_ = Relief::kServing;
  }

  /// Returns whether these servers can take over from the servers of the other ServerRole.
  [[nodiscard]] Relief offer() const { return offer_; }
  /// Returns true if some server is in rotation and will keep a weight. At startup, a server with no known task does
  /// not count, because it may run the rolled-back version. Call this after run().
  [[nodiscard]] bool has_serving() const { return has_serving_ || (has_serving_stray_ && policy_.knows_all_sides); }

  BackendSummary run(Relief relief, share::WeightPlan& plan) {
    if (servers_.empty()) return summary_;
    if (has_shares_) choose_active_tier();
    count_active();
    if (has_shares_ && policy_.knows_all_sides && !policy_.awaits_rules) choose_stand_ins();
    summary_.staying = summary_.healthy;
    for (auto rank = static_cast<unsigned>(Rank::kUnproven); rank < static_cast<unsigned>(Rank::kUnavailable); ++rank) {
      if ((ranks_ >> rank & 1U) != 0) fill_floor(static_cast<Rank>(rank), relief);
    }
    if (has_shares_) divide_requests(plan);
    plan_weights(plan);
    return summary_;
  }

 private:
  template <typename Visit>
  void each(Visit&& visit) {
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      if (!tiers_.is_barred(servers_[i])) visit(servers_[i], out_[i]);
    }
  }

  /// Visits the servers, best tier first, which is the order in which they are picked to meet the floor. Within the
  /// first tier, the unready servers of a canary (a side with less than 50%) come last. Otherwise, when all tasks fail,
  /// the floor might keep only the servers of a 5% canary, which would then get all requests.
  template <typename Visit>
  void each_by_tier(Visit&& visit) {
    for (const Tier tier : kTiersInOrder) {
      if (tier > last_tier_) return;
      for (const bool is_late_pass : {false, true}) {
        if (is_late_pass && (tier != Tier::kChosen || !has(Rank::kUnready, Rank::kUnready))) break;
        each([&](const Candidate& server, Decision& out) {
          const bool is_late = has_shares_ && out.rank == Rank::kUnready && tiers_.is_canary(server);
          if (tier_of(server) == tier && is_late == is_late_pass) visit(server, out);
        });
      }
    }
  }

  /// Returns true if some server's rank is between `first` and `last`, inclusive.
  [[nodiscard]] bool has(Rank first, Rank last) const { return (ranks_ & (2 * bit_of(last) - bit_of(first))) != 0; }
  [[nodiscard]] Tier tier_of(const Candidate& server) const { return has_shares_ ? tiers_.of(server) : Tier::kChosen; }
  [[nodiscard]] bool serves_now(const Candidate& server) const {
    return policy_.is_atomic ? server.can_serve() : server.position == Position::kServing && server.can_serve();
  }
  /// Returns true if the server completes no requests, or has just returned from an ejection (a temporary removal for
  /// failing requests). Such a server can be judged only by comparing it with other servers that get traffic.
  [[nodiscard]] bool needs_peers(const Candidate& server) const {
    return ejects_ && (server.health == Health::kOnTrial || server.health == Health::kUseless);
  }
  [[nodiscard]] bool is_failing(const Candidate& server, const Decision& out) const {
    return needs_peers(server) || out.rank == Rank::kUnready ||
           (out.rank >= Rank::kOutlier && out.rank <= Rank::kSilent);
  }

  void choose_active_tier() {
    std::optional<std::pair<bool, Tier>> best;
    each([&](const Candidate& server, const Decision& out) {
      if (out.rank >= Rank::kUnavailable) return;
      const bool is_last_resort = out.rank >= Rank::kSilent || !server.can_serve();
      last_tier_ = std::max(last_tier_, tier_of(server));
      const std::pair key(is_last_resort, tier_of(server));
      if (!best || key < *best) best = key;
    });
    if (best && policy_.knows_all_sides) active_tier_ = best->second;
  }

  /// Returns true if the server needs no standby server to replace it. A suspect server whose test connection is
  /// pending is normally assumed to be fine. If other servers are failing, it may be replaced anyway, because one of
  /// them would otherwise have to stay in rotation to meet the floor.
  [[nodiscard]] bool is_untroubled(const Candidate& server, Rank rank) const {
    const bool still_answers = rank <= Rank::kUnprobed && server.can_serve() && !needs_peers(server);
    if (policy_.outage == OutagePhase::kRecovery && still_answers) return true;
    const bool has_failing = has(Rank::kUnproven, Rank::kUnready) || has(Rank::kOutlier, Rank::kSuspectDown);
    if (rank == Rank::kUnprobed) return server.can_serve() ? !has(Rank::kUnproven, Rank::kUnready) : !has_failing;
    return rank == Rank::kHealthy && !needs_peers(server) && (is_confirmed(server) || !has_failing);
  }

  void count_active() {
    std::uint32_t silent = 0;
    std::uint32_t proven = 0;
    each([&](const Candidate& server, const Decision& out) {
      const bool is_idle = out.rank == Rank::kUnproven && server.position == Position::kClosed && !server.may_open();
      if (out.rank == Rank::kOutside || is_idle || tier_of(server) != active_tier_) return;
      const bool is_silent = server.suspicion > Suspicion::kSlight && server.probe == Probe::kSilent;
      if (!server.is_uncounted) ++summary_.size;
      if (!server.is_uncounted && (is_silent || may_be_a_stranger(server))) ++silent;
      const bool lacks_key = out.rank == Rank::kUnready && server.cause == Cause::kKeyGone;
      if (out.rank == Rank::kLost || out.rank == Rank::kUnproven || lacks_key) summary_.has_lost_server = true;
      if (out.rank == Rank::kHealthy) count_healthy(server);
      if (out.rank == Rank::kHealthy && server.may_open() && !server.is_suspect() && serves_now(server)) ++proven;
      // An unreachable server with no task (weight 0) needs no replacement. It may belong to a retired version that the
      // previous sidecar had not finished deleting.
      const bool leaves_no_gap = out.rank == Rank::kMissing &&
                                 (server.is_uncounted || (server.weight == 0 && server.probe != Probe::kAccepts));
      if (is_untroubled(server, out.rank)) {
        ++untroubled_;
      } else if (!is_silent && out.rank != Rank::kUnavailable && !leaves_no_gap) {
        ++troubled_;
      }
    });
    summary_.least = floor_of(summary_.size, floor_percent_);
    needs_no_standby_ = proven >= summary_.least;
    least_of_living_ = floor_of(summary_.size - silent, floor_percent_);
  }

  void count_healthy(const Candidate& server) {
    ++summary_.healthy;
    if (serves_now(server) && is_confirmed(server)) ++serving_;
    has_working_ = has_working_ || server.health != Health::kUseless;
  }

  /// Picks healthy standby servers to replace failing or unreachable servers, but only as many as the floor requires.
  void choose_stand_ins() {
    std::uint32_t lacking = std::min(troubled_, summary_.least - std::min(summary_.least, untroubled_));
    each_by_tier([&](const Candidate& server, Decision& out) {
      if (out.rank != Rank::kHealthy || !is_confirmed(server) || tier_of(server) <= active_tier_) return;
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

  /// Returns how many better servers must stay before a server of this rank can be taken out.
  [[nodiscard]] std::uint32_t enough_for(Rank rank) const {
    if (rank == Rank::kUseless && has_working_) return 1;
    // Unreachable servers count toward the full floor, in case they are fine and the sidecar itself is cut off. That is
    // no reason to keep a server that is known to be failing, so for these ranks use the lower floor that is computed
    // from the reachable servers alone.
    if (rank == Rank::kUnready || (rank >= Rank::kOutlier && rank <= Rank::kUseless)) return least_of_living_;
    return rank >= Rank::kSilent ? summary_.least - std::min(summary_.least - 1, spare_standby_) : summary_.least;
  }

  /// Returns true for a backup whose address may belong to another program, and that is not needed because an active
  /// server is available. The backup would get no new clients, but sticky clients could reach that program.
  [[nodiscard]] bool is_needless_risk(const Candidate& server, Relief relief) const {
    const bool is_in_doubt = server.suspicion == Suspicion::kUnproven && server.cause == Cause::kUnconfirmed;
    if (role_ != ServerRole::kBackup || !is_in_doubt || server.weight == 0) return false;
    return relief == Relief::kServing || (relief == Relief::kReady && server.position != Position::kServing);
  }

  void fill_floor(Rank rank, Relief relief) {
    const bool may_recover = rank == Rank::kUnready && has_shares_ && policy_.outage == OutagePhase::kRecovery;
    const bool yields = relief != Relief::kNone && summary_.staying == 0 && yields_to_relief(rank) && !may_recover;
    const std::uint32_t enough = yields ? 0 : enough_for(rank);
    const std::uint32_t serving_before = serving_;
    each_by_tier([&](const Candidate& server, Decision& out) {
      if (out.rank != rank) return;
      if (is_needless_risk(server, relief)) return release(server, out);
      const bool is_ejected = is_ejection(server, rank);
      const bool awaits_probe = rank == Rank::kUnprobed && (tier_of(server) <= active_tier_ || !needs_no_standby_);
      // Keep either all unproven servers or none, because we cannot tell which of their tasks are alive. So compare
      // `enough` with the healthy servers only, not counting the unproven servers that were already kept.
      const bool is_unproven = rank == Rank::kUnproven;
      const bool is_needed = awaits_probe || (is_unproven ? summary_.healthy : summary_.staying) < enough;
      const bool is_relieved = yields ? relief == Relief::kServing || has_sound_server_
                                      : (is_unproven ? serving_before : serving_) >= enough;
      // An ejection (a removal for failing requests) can be undone, so it need not wait until HAProxy shows the
      // replacement in rotation. A suspect server must wait, because once it is out it stays out until its task
      // recovers.
      if (!is_needed && (is_relieved || (is_ejected && !server.is_suspect()) || server.position == Position::kClosed))
        return release(server, out);
      if (is_unproven && tier_of(server) > active_tier_) return;  // The server stays on standby.
      out.is_deferred = !is_needed;
      if (is_needed && out.hold == Hold::kWaiting && rank != Rank::kUnprobed && !is_ejected) out.hold = Hold::kHeld;
      if (is_needed && server.can_serve()) ++summary_.staying;
      if (serves_now(server) && (is_needed || tier_of(server) == active_tier_)) ++serving_;
    });
  }

  /// Returns true if the server takes part in the weight calculation, which may still give it weight 0.
  [[nodiscard]] static bool is_planned(const Candidate& server, const Decision& out) {
    return out.rank < Rank::kUnavailable && wants_rotation(out.goal) && !out.is_deferred && server.can_serve();
  }

  /// Returns true for a "guest", which is a server that gets requests only to meet the floor, although its tier is not
  /// the one in use.
  [[nodiscard]] bool is_guest(const Candidate& server, const Decision& out) const {
    return out.stands_in ||
           (out.rank > Rank::kUnproven && out.rank < Rank::kUnavailable && tier_of(server) != active_tier_);
  }

  /// Chooses the "lead side", whose share of the requests the guests (see is_guest()) help to serve. This is the side
  /// with the largest share, preferring sides that have a working server.
  void choose_lead_side() {
    std::optional<std::tuple<bool, Tier, bool, int>> best;
    std::uint32_t local = 0, local_with_errors = 0;
    each([&](const Candidate& server, const Decision& out) {
      if (!is_planned(server, out) || (tier_of(server) != active_tier_ && !is_guest(server, out))) return;
      const std::tuple key(is_guest(server, out), tier_of(server), is_failing(server, out),
                           -int{policy_.rule->wanted(server.group.side)});
      if (!best || key < *best) {
        best = key;
        lead_side_ = server.group.side;
      }
      const bool has_errors = is_failing(server, out) || (ejects_ && server.health == Health::kErrors);
      local += server.group.is_local ? 1 : 0;
      local_with_errors += server.group.is_local && has_errors ? 1 : 0;
    });
    prefers_zone_ = local_with_errors == 0 || 2 * local_with_errors < local;
  }

  /// Returns the side and zone under which the server's weight is computed. A guest counts as part of the lead side
  /// (see choose_lead_side()). So does a failing server whose side has a larger share than the lead side. For example,
  /// if all of v1 (95%) fails and v2 (5%) works, the v1 servers join v2's side instead of keeping 95%.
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

  void divide_requests(share::WeightPlan& plan) {
    choose_lead_side();
    bool has_unknown_side = false;  // Set if a server with no task, and thus no known version, is serving.
    bool needs_standby = active_tier_ != Tier::kChosen;
    plan.reset();
    each([&](const Candidate& server, const Decision& out) {
      if (out.goal == Goal::kNone && out.rank < Rank::kUnavailable && server.can_serve()) has_unknown_side = true;
      if (!is_planned(server, out)) return;
      needs_standby = needs_standby || is_guest(server, out);
      summary_.sides |= share::side_bit(server.group.side);
      // Leave out the standby sides that were not picked above, or WeightPlan's own fallback might give them requests.
      if (lead_side_ && tier_of(server) > active_tier_ && group_of(server, out).side != *lead_side_) return;
      plan.add(group_of(server, out), server.weight);
    });
    plan.solve(*policy_.rule, policy_.knows_all_sides && (!has_unknown_side || needs_standby));
    is_frozen_ = has_unknown_side && !policy_.knows_all_sides;
  }

  /// Stores the computed weights. A drained server gets a weight too, so that grant_access() can tell whether its
  /// version is on standby.
  void plan_weights(const share::WeightPlan& plan) {
    each([&](const Candidate& server, Decision& out) {
      has_serving_stray_ |= out.goal == Goal::kNone && out.rank < Rank::kSilent && serves_now(server);
      if (!wants_rotation(out.goal) && out.goal != Goal::kDrain) return;
      out.weight = has_shares_ ? plan.weight(group_of(server, out), server.weight) : server.weight;
      has_serving_ |= out.weight > 0 && out.rank < Rank::kSilent && is_planned(server, out) && serves_now(server);
    });
    if (!has_shares_ && !policy_.awaits_rules) return;
    each([&](const Candidate& server, Decision& out) {
      const bool must_wait = server.present_weight > 0 && (is_frozen_ || (out.weight == 0 && !has_serving_));
      if (wants_rotation(out.goal) && (out.is_deferred || policy_.awaits_rules || must_wait))
        keep_present_weight(server, out);
    });
  }

  const BackendPolicy& policy_;
  const Tiers& tiers_;
  std::span<const Candidate> servers_;
  std::span<Decision> out_;
  const ServerRole role_;
  const bool has_shares_;
  const bool ejects_;
  const std::uint32_t floor_percent_;
  BackendSummary summary_;
  Relief offer_ = Relief::kNone;
  unsigned ranks_ = 0;                // Has a bit for each Rank that some server has.
  Tier active_tier_ = Tier::kChosen;  // This is the tier that gets the requests. Servers of later tiers are on standby.
  Tier last_tier_ = Tier::kChosen;    // This is the last tier with a server that could help meet the floor.
  std::uint32_t least_of_living_ = 1;
  std::uint32_t serving_ = 0;  // Counts the staying servers that HAProxy shows in rotation.
  std::uint32_t troubled_ = 0;
  std::uint32_t untroubled_ = 0;
  std::uint32_t spare_standby_ = 0;
  bool has_working_ = false;
  bool has_serving_ = false;
  bool has_serving_stray_ = false;
  bool needs_no_standby_ = false;
  bool has_sound_server_ = false;  // True if a healthy or unproven server of any tier is in rotation.
  bool is_frozen_ = false;
  bool prefers_zone_ = true;
  std::optional<share::Side> lead_side_;
};

/// Applies the limits, ranks the servers, and determines which are barred (steps 1 to 3).
void rank_servers(const BackendPolicy& policy, Tiers& tiers, std::span<const Candidate> servers,
                  std::span<Decision> out) {
  const std::size_t active = servers.size() - policy.backups.count;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    Candidate server = servers[i];
    const Tier tier = i < active ? tiers.of(server) : tiers.of_backup(server);
    // With --move-clients, standby servers are in maintenance, so sticky clients cannot reach them.
    if (tier != Tier::kChosen && policy.moves_clients_of(server)) server.takes_bound_clients = false;
    // While the rules are being fetched, do not bring a drained server out of maintenance. Its rule may turn out to
    // have --move-clients.
    if (policy.awaits_rules && (server.intent == Intent::kDrain || server.mark != Mark::kNone))
      server.is_verified = false;
    out[i] = apply_limits(server);
  }
  if (policy.rule == nullptr) return;
  tiers.survey(servers, out);
  for (std::size_t i = 0; i < active; ++i) {
    if (!tiers.is_recalled(servers[i])) continue;
    Candidate server = servers[i];
    server.position = Position::kOpening;
    out[i] = apply_limits(server);
  }
}

/// Handles a barred server, in place of steps 4 and 5. It gets weight 0, but only once another server has taken over.
void plan_barred(const BackendPolicy& policy, const Candidate& server, bool is_relieved, Decision& out) {
  out.weight = 0;
  if (!wants_rotation(out.goal)) return;
  if (server.present_weight > 0 && (!is_relieved || policy.awaits_rules)) {
    keep_present_weight(server, out);
  } else if (out.rank > Rank::kHealthy && out.rank < Rank::kUnavailable) {
    release(server, out);
  }
}

/// Puts a server whose version has 0% into maintenance, so that even sticky clients cannot reach it.
void close_to_bound_clients(Decision& out) {
  if (out.goal == Goal::kInRotation && out.hold == Hold::kNone) out.standby = Standby::kInMaintenance;
  if (out.mark == Mark::kDrain) out.mark = Mark::kClosedDrain;
  if (out.goal != Goal::kDrain) out.cause = Cause::kStandby;
  out.goal = Goal::kOut;
}

/// Combines the server's planned weight and its place in the backup order into the final decision (step 7).
void grant_access(const BackendPolicy& policy, const Tiers& tiers, const Candidate& server, const Turn& turn,
                  Decision& out) {
  out.backup_number = turn.number;
  out.is_idle_backup = turn.is_idle;
  out.awaits_turn = turn.must_wait && !policy.is_atomic && server.position != Position::kServing;
  if (!wants_rotation(out.goal) && out.goal != Goal::kDrain) return;
  const bool has_share = out.weight > 0 || out.is_deferred;
  // HAProxy runs no health checks during maintenance. So if nothing else works, take a standby server that was last
  // seen down out of maintenance, to give its check a chance to pass.
  const bool awaits_check = server.health == Health::kDown && out.goal == Goal::kInRotation &&
                            out.mark == Mark::kNone && tiers.of(server) != Tier::kRolledBack &&
                            !tiers.has_alternative() && policy.knows_all_sides;
  if (!has_share && policy.moves_clients_of(server) && !awaits_check) {
    close_to_bound_clients(out);
  } else if (out.goal == Goal::kDrain) {
    out.weight = 0;
  } else if (!has_share || (!turn.has_weight && out.mark == Mark::kNone)) {
    out.standby = Standby::kWithoutWeight;
    out.weight = 0;
  } else if (server.present_weight == 0 && (out.goal == Goal::kUnverified || (turn.must_wait && policy.is_atomic))) {
    out.goal = Goal::kUnverified;
    out.weight = 0;
  }
}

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

Summaries decide(const BackendPolicy& policy, std::span<const Candidate> servers, std::span<Decision> out,
                 share::WeightPlan& plan) {
  SHOAL_ASSERT(servers.size() == out.size() && policy.backups.count <= servers.size());
  Tiers tiers(policy);
  rank_servers(policy, tiers, servers, out);

  const std::size_t count = servers.size() - policy.backups.count;
  RolePlan active(ServerRole::kActive, policy, tiers, servers.first(count), out.first(count));
  RolePlan backups(ServerRole::kBackup, policy, tiers, servers.subspan(count), out.subspan(count));
  const Summaries summaries{active.run(backups.offer(), plan), backups.run(active.offer(), plan)};
  const bool is_relieved =
      active.has_serving() || backups.has_serving() || (policy.has_static_server && backups.offer() != Relief::kNone);
  for (std::size_t i = 0; i < servers.size(); ++i) {
    out[i].awaits_chosen = tiers.awaits_chosen(servers[i]);
    if (tiers.is_barred(servers[i])) plan_barred(policy, servers[i], is_relieved || out[i].awaits_chosen, out[i]);
  }

  BackupOrder order(policy, tiers, servers, out);
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const BackendSummary& summary = i < count ? summaries.active : summaries.backups;
    grant_access(policy, tiers, servers[i], order.next_turn(), out[i]);
    delete_if_expired(servers[i], summary.healthy >= summary.least, out[i]);
  }
  for (std::size_t i = 0; i < servers.size(); ++i) close_if_unprotected(servers[i], out[i]);
  return summaries;
}

Decision decide_alone(const Candidate& server) {
  Decision out = apply_limits(server);
  delete_if_expired(server, false, out);
  close_if_unprotected(server, out);
  return out;
}

}  // namespace shoal::sidecar
