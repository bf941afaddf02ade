// decide() chooses the state and weight of every server in one backend. It runs in the sidecar beside HAProxy. A task
// (`shoal task`) is the parent process of the user's server, the worker.
//
// For example, take seven servers whose tasks all announce weight 100. The backend's rule, which splits the requests
// between versions, is `version=v2 100%`. That puts v1 on "standby" with weight 0. Four v2 workers have just become
// unready, but still accept connections.
//
//   server  version  condition      weight before  after call 1           after call 2
//   a       v2       healthy        100            100                    100
//   b       v2       unready        100            100 (Hold::kHeld)      100 (Hold::kHeld)
//   c       v2       unready        100            100 (Hold::kWaiting)   maintenance
//   d, e    v2       unready        100            maintenance            maintenance
//   f       v2       `shoal drain`  0              0 (drain)              0 (drain)
//   g       v1       healthy        0              100 (stands_in)        100 (stands_in)
//
// The "floor" is the number of servers that must stay in rotation. Drained and standby servers are not counted, so with
// haproxy.removal_floor at 50% the floor is half of the five servers a to e, rounded up to 3. Only a is healthy, which
// leaves two places to fill. The standby server g takes the first, and the unready server b is kept for the second.
//
// Servers c, d and e are not needed. But at call 1, HAProxy does not have g in rotation yet, so c stays as the third
// server. At call 2, HAProxy shows g in rotation, and c leaves. In general, a server that can still serve is removed
// only after its replacement is in rotation.
//
// The steps are:
//
//   1. Limits    Exclude servers whose task is stopping, whose address may belong to another program, or that an
//                operator has taken out (f). No later step overrides this.
//   2. Rank      Rank the remaining servers, from healthy (a, g) to unreachable.
//   3. Tiers     Exclude a rolled-back version as long as any other server works (tiers.h). Exclude all versions
//                with 0% while requests wait for the chosen version (pause.h).
//   4. Floor     If the healthy servers are fewer than the floor, add healthy standby servers (g), and then keep the
//                best of the failing servers (b). Backup servers have a separate floor.
//   5. Shares    Compute the weights that give each version its share of the requests (share/weights.h).
//   6. Turns     Choose which backup server, if any, gets requests (backups.h).
//   7. Access    Give each server its weight, or put it on standby if step 5 or 6 gave it no requests.
//
// The function has no side effects. Runtime commands, the generated haproxy.cfg and status reports all follow its
// result.
#pragma once

#include <cstdint>
#include <span>

#include "base/time.h"
#include "share/weights.h"
#include "sidecar/tasks/endpoints.h"

namespace shoal::sidecar {

/// Intent is the state requested by the task, the settings, `shoal drain` or `shoal maint`. A decision may be more
/// restrictive, but never less.
enum class Intent : std::uint8_t { kServe, kDrain, kClose, kRemove, kIgnore };

/// A Mark is a state that an operator has set by hand on HAProxy's socket.
enum class Mark : std::uint8_t {
  kNone,
  kDrain,
  kClosedDrain,  // The operator set drain, but shoal temporarily uses maintenance to keep sticky clients away too.
  kMaintenance,
};

/// Suspicion says why a task may be unable to serve. A sidecar that is cut off from gossip suspects every task, and the
/// floor keeps it from emptying the backend.
enum class Suspicion : std::uint8_t {
  kNone,
  // There is a weak sign, such as the task's connection to the sidecar closing. The server is removed only if it
  // refuses a connection.
  kSlight,
  // The task has not responded to a newly started sidecar although other tasks have, or its address cannot be confirmed
  // because etcd is unreachable.
  kUnproven,
  kUnready,  // The task reports that its worker is not ready.
  kLost,     // Gossip reports the task as failed, its host does not respond, or its etcd key is gone.
};

/// Probe is the result of the last test connection to a server under suspicion.
enum class Probe : std::uint8_t { kUnknown, kAccepts, kSilent, kDead };

/// Health summarises HAProxy's health check and request counters for a server.
enum class Health : std::uint8_t {
  kGood,
  kErrors,   // The server fails a significant fraction of its requests.
  kOnTrial,  // The server has just returned from an ejection (a temporary removal for failing requests).
  kUseless,  // The server completes no requests.
  kOutlier,  // The server is much worse than its peers, and should be ejected.
  kEjected,
  kDown,
};

enum class Position : std::uint8_t {
  kClosed,
  kOpening,  // The server should get requests, but HAProxy does not show it in rotation yet.
  kServing,
};

/// Expiry says how long a failed task has been gone: for longer than haproxy.grace, or so long that gossip has
/// forgotten it.
enum class Expiry : std::uint8_t { kNone, kGraceOver, kForgotten };

/// Cause says why a server is not in normal rotation. table/explain.h has the messages for users.
enum class Cause : std::uint8_t {
  kNone,
  kStopping,
  kStopped,
  kWithdrawn,
  kKeyDeleted,
  kKeyGone,
  kFailed,
  kLeft,
  kOperator,
  kRejoined,
  kSilent,
  kExited,
  kNotAllowed,
  kTaken,
  kUnconfirmed,
  kUnready,
  kSuperseded,
  kUnclaimed,
  kEjected,
  kStandby,
  kMoved,
  kWithheld,
};

struct Candidate {
  Ownership ownership = Ownership::kOwned;
  Intent intent = Intent::kServe;
  Mark mark = Mark::kNone;
  Suspicion suspicion = Suspicion::kNone;
  Probe probe = Probe::kUnknown;
  Health health = Health::kGood;
  Position position = Position::kClosed;
  Expiry expiry = Expiry::kNone;
  Cause cause = Cause::kNone;
  bool is_verified = false;  // True if the server has accepted a test connection.
  // True if the task has responded since the most recent failure of any task, which shows that the sidecar is not cut
  // off. Also true for a task from etcd that cannot be queried.
  bool is_fresh = false;
  // True if the server is left out when the floor is computed, because it has been replaced or has never served.
  bool is_uncounted = false;
  /// True if sticky clients can still reach the server, even if it gets no new clients. This matters only if
  /// is_suspect().
  bool takes_bound_clients = false;
  /// True if the server's version has served in place of the chosen version, and may have bound clients meanwhile.
  /// Whenever the server gets no requests, it is closed to sticky clients too.
  bool has_stood_in = false;
  /// True if the task's `auth` or `allow` is not in force. A weight of 0 is not enough for such a server, because a
  /// client with a cookie could still reach it.
  bool lacks_protection = false;
  share::Group group{};
  // The task announced this weight. It is 0 if the server has no valid task. Such a server can be left as it is or
  // taken out, but never enabled.
  std::uint16_t weight = 0;
  std::uint16_t present_weight = 0;  // This is the current weight, or 0 if the server gets no new clients.
  Instant changes_at = kNever;  // This Candidate must be recomputed at this instant, when one of its timeouts expires.

  /// Returns true if the server is still meant to serve, at least its sticky clients, according to its task or to the
  /// earlier sidecar that added it.
  [[nodiscard]] bool is_wanted() const { return intent <= Intent::kDrain && ownership != Ownership::kTaken; }
  /// Returns true if the server is under a suspicion that calls for repeated test connections.
  [[nodiscard]] bool is_suspect() const {
    return is_wanted() && suspicion != Suspicion::kNone && suspicion != Suspicion::kUnproven;
  }
  [[nodiscard]] bool may_open() const { return ownership == Ownership::kOwned && is_verified && weight > 0; }
  /// Returns true if the server gets requests, or could be enabled right away.
  [[nodiscard]] bool can_serve() const {
    return health != Health::kDown && (position != Position::kClosed || may_open());
  }
};

enum class Goal : std::uint8_t {
  kNone,        // Leave the server as it is.
  kUnverified,  // Do not enable the server, but update its weight if it is already enabled.
  kInRotation,  // Enable the server. If its weight is 0, it is on standby.
  kOut,         // Put the server into maintenance.
  kDrain,       // Set HAProxy's drain state. Add a missing server only if sticky clients may need it.
  kAbsent,      // Put the server into maintenance, and then delete it.
};

[[nodiscard]] constexpr bool wants_rotation(Goal goal) {
  return goal == Goal::kInRotation || goal == Goal::kUnverified;
}
[[nodiscard]] constexpr bool is_leaving(Goal goal) { return goal != Goal::kNone && !wants_rotation(goal); }

/// Ranks are ordered from best to worst. Servers are picked in this order until the floor is met.
enum class Rank : std::uint8_t {
  kHealthy,
  kUnproven,
  kLost,  // Servers ranked kLost or kUnready have the Suspicion of that name, but still accept connections.
  kUnready,
  kUnprobed,
  kOutlier,
  kEjected,
  kUseless,  // The server is suspect and completes no requests.
  kSilent,
  kSuspectDown,
  // Servers with the following ranks are never used to meet the floor.
  kUnavailable,  // The server is not suspect, but is down or not verified yet.
  kMissing,      // The server is suspect and out of rotation, but still counts toward the backend's size.
  kOutside,      // The server does not count toward the backend's size.
};

/// Hold says whether a suspect server is kept in rotation, and why.
enum class Hold : std::uint8_t {
  kNone,
  kWaiting,    // The server stays until it has been probed, or until its replacement serves.
  kHeld,       // The server stays because it is needed to meet the floor.
  kSuspended,  // The server is out only because its task has yet to confirm that it owns the address.
  kReleased,   // The server is out until its task recovers.
};

enum class Standby : std::uint8_t { kNo, kWithoutWeight, kInMaintenance };

struct Decision {
  Goal goal = Goal::kNone;
  Mark mark = Mark::kNone;  // A mark overrides `goal`, unless the goal is kAbsent.
  Rank rank = Rank::kOutside;
  Hold hold = Hold::kNone;
  Standby standby = Standby::kNo;
  Cause cause = Cause::kNone;
  bool may_open = false;           // If the goal is kDrain, this allows adding the server or ending its maintenance.
  bool stands_in = false;          // True if this standby server serves in place of a failing server.
  bool is_deferred = false;        // True if the server keeps its current weight until a later call.
  bool awaits_protection = false;  // True if the server would get requests, once its protection is in force.
  bool awaits_chosen = false;  // True if the server does not stand in, because requests wait for the chosen version.
  std::uint16_t weight = 0;
  // The remaining fields are for backup servers (see backups.h).
  std::uint16_t backup_number = 0;  // Backups are numbered from 1. Other servers have 0.
  bool is_idle_backup = false;      // True if this backup gets no requests, because other servers take them.
  bool awaits_turn = false;         // True if this backup must not be enabled until the servers of higher priority are.

  /// Returns true if the server stays in rotation although it is suspect.
  [[nodiscard]] bool is_kept() const { return hold == Hold::kWaiting || hold == Hold::kHeld; }
  friend bool operator==(const Decision&, const Decision&) = default;
};

/// Returns true if a server of this rank is failing badly enough to be removed even if it is the last active server,
/// provided that a healthy backup can take over. (The last backup likewise gives way to a healthy active server.)
/// Returns false if the sidecar has merely lost contact with the task.
[[nodiscard]] constexpr bool yields_to_relief(Rank rank) {
  return rank == Rank::kUnready || (rank >= Rank::kOutlier && rank < Rank::kUnavailable);
}

/// A Listing describes how a server appears in the current HAProxy process.
struct Listing {
  static constexpr std::uint32_t kLast = UINT32_MAX;

  std::uint32_t line = kLast;  // This is the server's position in HAProxy's server list.
  bool is_slot = false;
  bool is_up = false;        // True if the server is neither in maintenance nor marked down. Its weight may be 0.
  bool is_expected = false;  // True if the server should enter rotation soon, so backups wait for it.
  bool is_new = false;       // True if neither the current HAProxy process nor the previous one has enabled the server.
};

struct Backups {
  std::size_t count = 0;                // The last `count` servers passed to decide() are backups, in priority order.
  bool uses_all = false;                // True if the backend has `option allbackups`.
  std::span<const Listing> listings{};  // If there are backups, this has an entry for every server.
};

/// OutagePhase says whether all tasks may be entering or leaving a common outage, such as a database failure (see
/// shared_outage.h). A version that looks healthier at such a moment may only have had luckier timing.
enum class OutagePhase : std::uint8_t {
  kNone,
  kOnset,  // An outage may be starting. Do not switch to a rolled-back version while an unready server still responds.
  kRecovery,  // An outage may be ending. Do not replace a server that still responds with a standby server.
};

struct BackendPolicy {
  std::uint32_t floor_percent = 50;
  // If this is null, servers get the weights that their tasks announce. To prefer the local zone without splitting by
  // version, pass an empty rule.
  const share::Rule* rule = nullptr;
  // Bit i is set if the rule's i-th version is at 0% because the operator rolled it back.
  std::uint8_t rolled_back = 0;
  bool ejects = false;
  bool is_atomic = false;  // True if all changes take effect at once, as when HAProxy reloads a generated file.
  // This is false at startup, when a version may have servers that are not discovered yet.
  bool knows_all_sides = true;
  // True if the sidecar is still fetching the rules, so it enables no server and changes no weight.
  bool awaits_rules = false;
  // True if requests wait in HAProxy for the chosen version, so no server of another version enters rotation.
  bool awaits_chosen = false;

  // True if a hand-written `server` in haproxy.cfg is serving, and takes priority over all backups.
  bool has_static_server = false;
  OutagePhase outage = OutagePhase::kNone;
  Backups backups{};

  [[nodiscard]] bool moves_clients() const { return rule != nullptr && rule->moves_clients; }
  /// Returns true if the server is in maintenance while it is on standby, so that sticky clients leave it.
  [[nodiscard]] bool moves_clients_of(const Candidate& server) const { return moves_clients() || server.has_stood_in; }
};

struct BackendSummary {
  std::uint32_t size = 0;   // The floor is a percentage of this number of servers.
  std::uint32_t least = 1;  // This is the floor.
  std::uint32_t healthy = 0;
  std::uint32_t staying = 0;  // Counts the healthy servers plus those kept to meet the floor.
  // Has a bit for each version (share::Side) with a server that stays in rotation or on standby.
  std::uint8_t sides = 0;
  // True if contact with some task is lost. The sidecar itself may then be cut off, so only a standby server with
  // `is_fresh` may replace a failing server.
  bool has_lost_server = false;
};

struct Summaries {
  BackendSummary active;
  BackendSummary backups;
};

/// Returns `percent` percent of `size`, rounded up, and at least 1.
[[nodiscard]] std::uint32_t floor_of(std::uint32_t size, std::uint32_t percent);

/// Returns true if step 1 allows the server to get new clients. Later steps may still take it out.
[[nodiscard]] bool passes_limits(const Candidate& server);
/// Returns true if the decision for this server depends on the other servers even when the backend has no rule.
[[nodiscard]] bool depends_on_others(const Candidate& server);

/// Writes the decision for `servers[i]` to `out[i]`. Among servers of equal rank, the floor keeps those listed first.
/// `plan` is scratch space. REQUIRES: both spans have the same size.
Summaries decide(const BackendPolicy& policy, std::span<const Candidate> servers, std::span<Decision> out,
                 share::WeightPlan& plan);
/// Returns what decide() would, for a single server. REQUIRES: no rule, no backups, and !depends_on_others(server).
[[nodiscard]] Decision decide_alone(const Candidate& server);

}  // namespace shoal::sidecar
