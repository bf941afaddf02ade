// What becomes of each server of one backend. Pure. Commands, slots, the written file, restoring and the status all
// read this one result.
//
//   1. Limits    Ownership, the task's intent and an operator's mark each cap a server's access, for good.
//   2. Rank      The others are ranked, from healthy to silent.
//   3. Tiers     A rolled-back version is barred while any other server works (tiers.h).
//   4. Floor     A server below healthy stays only while better ones are fewer than haproxy.removal_floor of the
//                backend. Healthy standby servers step in first. The backups have a floor of their own.
//   5. Shares    share/weights.h plans a weight for each active server that stays.
//   6. Turns     Backups follow the active servers, and each other (backups.h).
//   7. Access    A server that has both a share and its turn gets its weight. Any other stands by.
//
// A server that can still serve is closed only once HAProxy shows the ones that replace it.
#pragma once

#include <cstdint>
#include <span>

#include "base/time.h"
#include "share/weights.h"
#include "sidecar/tasks/endpoints.h"

namespace shoal::sidecar {

/// The most that the task, the settings and `shoal drain` or `maint` allow.
enum class Intent : std::uint8_t { kServe, kDrain, kClose, kRemove, kIgnore };

/// Set by hand on HAProxy's socket.
enum class Mark : std::uint8_t {
  kNone,
  kDrain,
  kClosedDrain,  // A drain that shoal keeps in maintenance for now, so that not even bound clients reach it.
  kMaintenance,
};

/// Why the task may not be able to serve. A sidecar that is cut off suspects all tasks, hence the floor.
enum class Suspicion : std::uint8_t {
  kNone,
  kSlight,    // Such as the end of its lifeline: only a refused connection closes the server.
  kUnproven,  // It has not answered this new sidecar as others have, or etcd is away and cannot clear a doubt.
  kUnready,   // It says so itself.
  kLost,      // It has failed, its host is silent, or its key is gone.
};

/// The last connect to a suspect's endpoint.
enum class Probe : std::uint8_t { kUnknown, kAccepts, kSilent, kDead };

/// What HAProxy's check and counters show.
enum class Health : std::uint8_t {
  kGood,
  kErrors,   // It fails a marked part of its requests.
  kOnTrial,  // It has just returned from an ejection.
  kUseless,  // It completes none.
  kOutlier,  // It is much worse than its peers, and is to be ejected.
  kEjected,
  kDown,
};

enum class Position : std::uint8_t {
  kClosed,
  kOpening,  // It is meant to get requests, and HAProxy does not show that.
  kServing,
};

/// Of a server whose task is gone.
enum class Expiry : std::uint8_t { kNone, kGraceOver, kForgotten };

/// Why a server is not simply in rotation. table/explain.h has the texts.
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
  bool is_verified = false;   // Its endpoint has accepted a connection.
  bool is_fresh = false;      // Its task has answered since the last one was lost, so the sidecar is not cut off.
  bool is_uncounted = false;  // It does not add to the size of its backend: it is replaced, or has never served.
  /// Of a suspect: a cookie or a stick table leads to it, even if it is closed to new clients.
  bool takes_bound_clients = false;
  share::Group group{};
  std::uint16_t weight = 0;          // Its task's own. 0 = no task speaks for it: it can only stay as it is, or close.
  std::uint16_t present_weight = 0;  // 0 = it gets no new clients now.
  Instant changes_at = kNever;       // By time alone.

  /// Its task, or an earlier sidecar, wants requests for it.
  [[nodiscard]] bool is_wanted() const { return intent <= Intent::kDrain && ownership != Ownership::kTaken; }
  /// Its endpoint is to be probed until the suspicion ends.
  [[nodiscard]] bool is_suspect() const {
    return is_wanted() && suspicion != Suspicion::kNone && suspicion != Suspicion::kUnproven;
  }
  [[nodiscard]] bool may_open() const { return ownership == Ownership::kOwned && is_verified && weight > 0; }
  /// It gets requests, or will without further ado.
  [[nodiscard]] bool can_serve() const {
    return health != Health::kDown && (position != Position::kClosed || may_open());
  }
};

enum class Goal : std::uint8_t {
  kNone,        // It stays as it is.
  kUnverified,  // It is not opened, but follows its weight if it is open.
  kInRotation,  // With weight 0: on standby.
  kOut,         // In maintenance.
  kDrain,       // In HAProxy's drain; added only where clients may be bound to it.
  kAbsent,      // Out, then deleted.
};

[[nodiscard]] constexpr bool wants_rotation(Goal goal) {
  return goal == Goal::kInRotation || goal == Goal::kUnverified;
}
[[nodiscard]] constexpr bool is_leaving(Goal goal) { return goal != Goal::kNone && !wants_rotation(goal); }

/// From best to worst, in the order in which they fill the floor.
enum class Rank : std::uint8_t {
  kHealthy,
  kUnproven,
  kLost,  // But it accepts connections, as does the next.
  kUnready,
  kUnprobed,
  kOutlier,
  kEjected,
  kUseless,  // Suspect, and it completes no request.
  kSilent,
  kSuspectDown,
  // The floor has no say about the following.
  kUnavailable,  // Not suspect, but down or not verified yet.
  kMissing,      // Suspect and closed. Its backend does not count as smaller for that.
  kOutside,      // No part of its backend.
};

/// What the floor has made of a suspect.
enum class Hold : std::uint8_t {
  kNone,
  kWaiting,    // Open until it is probed, or until its replacement serves.
  kHeld,       // Open because too few others are.
  kSuspended,  // Closed only for want of a proof.
  kReleased,   // Closed until its task is back.
};

enum class Standby : std::uint8_t { kNo, kWithoutWeight, kInMaintenance };

struct Decision {
  Goal goal = Goal::kNone;
  Mark mark = Mark::kNone;  // Overrides `goal`, unless that is kAbsent.
  Rank rank = Rank::kOutside;
  Hold hold = Hold::kNone;
  Standby standby = Standby::kNo;
  Cause cause = Cause::kNone;
  bool may_open = false;     // With kDrain: it may be added, or leave maintenance.
  bool stands_in = false;    // It would be on standby, and serves in place of a failing one.
  bool is_deferred = false;  // It keeps its present weight for now.
  std::uint16_t weight = 0;
  // See backups.h.
  std::uint16_t backup_number = 0;  // 1 = the first backup; 0 = it is none.
  bool is_idle_backup = false;      // Others get the requests.
  bool awaits_turn = false;         // It is not opened yet.

  /// It is open although it is suspect.
  [[nodiscard]] bool is_kept() const { return hold == Hold::kWaiting || hold == Hold::kHeld; }
  friend bool operator==(const Decision&, const Decision&) = default;
};

/// Returns true if the last active server of this rank leaves for a healthy backup, and the reverse. A server that is
/// only out of touch does not.
[[nodiscard]] constexpr bool yields_to_relief(Rank rank) {
  return rank == Rank::kUnready || (rank >= Rank::kOutlier && rank < Rank::kUnavailable);
}

/// What HAProxy's present process has of a server.
struct Listing {
  static constexpr std::uint32_t kLast = UINT32_MAX;

  std::uint32_t line = kLast;  // In its table.
  bool is_slot = false;
  bool is_up = false;        // Neither maintenance nor a check keeps it from serving, if it has a weight.
  bool is_expected = false;  // If it does not serve yet, that is worth waiting for.
  bool is_new = false;       // Neither this process nor the previous one has enabled it.
};

struct Backups {
  std::size_t count = 0;                // So many of the servers are backups. They come last, in their order.
  bool uses_all = false;                // The backend has `option allbackups`.
  std::span<const Listing> listings{};  // If there are backups, this has an entry for every server.
};

/// Whether the tasks may be in an outage that all of them share (shared_outage.h).
enum class OutagePhase : std::uint8_t {
  kNone,
  kOnset,     // A rolled-back version does not replace an unready server that still answers.
  kRecovery,  // No standby version replaces a server that still answers.
};

struct BackendPolicy {
  std::uint32_t floor_percent = 50;
  const share::Rule* rule = nullptr;  // Null: tasks have their own weights. With zones alone, an empty rule.
  std::uint8_t rolled_back = 0;       // A bit for each side at 0% whose version the operator has rolled back.
  bool ejects = false;
  bool is_atomic = false;       // All changes take effect together, as with a written file.
  bool knows_all_sides = true;  // False at the start, when a side may only seem to have no servers.
  bool awaits_rules = false;    // No server is opened, and no weight changes.

  bool has_static_server = false;  // A `server` line of haproxy.cfg serves, and precedes all backups.
  OutagePhase outage = OutagePhase::kNone;
  Backups backups{};

  [[nodiscard]] bool moves_clients() const { return rule != nullptr && rule->moves_clients; }
};

struct BackendSummary {
  std::uint32_t size = 0;   // What the floor is a share of.
  std::uint32_t least = 1;  // The floor.
  std::uint32_t healthy = 0;
  std::uint32_t staying = 0;     // With those that the floor keeps.
  std::uint8_t sides = 0;        // A bit for each side that has such a server.
  bool has_lost_server = false;  // One that a fresh standby server could relieve.
};

struct Summaries {
  BackendSummary active;
  BackendSummary backups;
};

/// The share rounded up, and at least 1.
[[nodiscard]] std::uint32_t floor_of(std::uint32_t size, std::uint32_t percent);

/// No limit keeps new clients from it. The floor and the weights still may.
[[nodiscard]] bool passes_limits(const Candidate& server);
/// Without a rule, a backend in which this is false for all can be decided server by server.
[[nodiscard]] bool depends_on_others(const Candidate& server);

/// Among equals the earlier servers are kept. `plan` is scratch space. REQUIRES: both spans have the same size.
Summaries decide(const BackendPolicy& policy, std::span<const Candidate> servers, std::span<Decision> out,
                 share::WeightPlan& plan);
/// The same result for one server. REQUIRES: no rule, no backups, and !depends_on_others(server).
[[nodiscard]] Decision decide_alone(const Candidate& server);

}  // namespace shoal::sidecar
