// From records to what HAProxy should hold: a pure function of one record and the time.
//
//   record                                          wanted
//   announced ready, member alive or suspect      in rotation, once its place has answered
//   announced unready, or a state we do not know  in maintenance, kept; not below the floor
//   departed, leaving, left, reaped after that    out at once, deleted
//   not, or no longer, allowed in that backend    the same
//   departed for a while                          out at once, kept
//   failed, reaped after that                     in maintenance, deleted after `grace`; not below the floor
//   the same, and etcd still has its key          the same, but not before its place refuses
//   a key that its task has deleted to leave      the same, but at once
//   ready, but its lifeline has ended             in maintenance, kept; not before its place refuses
//   ready, but its host is silent                 in maintenance, kept; not below the floor
//   another alive task announced the place later  in maintenance, kept
//   an operator wants it drained, or out          in HAProxy's drain; in maintenance; kept
//
// While a task has to confirm its endpoint (identity.h), nothing is added for it or brought back.
// "Not below the floor": `ask` says what has to be asked before it leaves rotation, and floor.h what the answers mean.
#pragma once

#include "base/time.h"
#include "sidecar/policy/floor.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

enum class Goal : std::uint8_t {
  kNone,        // Nothing is claimed: no word, or one that cannot be served (see `Objection`).
  kUnverified,  // Wanted in rotation, its place not shown to answer yet: what stands stays, nothing is added.
  kInRotation,
  kOut,     // In maintenance, kept.
  kDrain,   // In HAProxy's drain with weight 0, kept; added only where clients may be bound to it.
  kAbsent,  // Out, then deleted.
};

[[nodiscard]] constexpr bool wants_rotation(Goal goal) {
  return goal == Goal::kInRotation || goal == Goal::kUnverified;
}
[[nodiscard]] constexpr bool is_leaving(Goal goal) { return goal != Goal::kNone && !wants_rotation(goal); }

/// Why a word cannot be served whatever HAProxy says.
enum class Objection : std::uint8_t {
  kNone,
  kNotAMember,
  kBadPort,
  kBadPool,         // Not a pool's name.
  kPoolNotAllowed,  // Not in haproxy.backends.
  kBadAddress,      // Unspecified, multicast, link-local.
  kLoopback,
  kNameTaken,
  kMemberNotAllowed,  // Not in haproxy.backend.NAME.members.
};

struct Policy {
  Duration grace = 30s;
  Duration forget_after = 10min;     // gossip.reap_after, for servers that no task has ever claimed.
  std::uint32_t removal_floor = 50;  // Percent.
  bool verify = true;
  bool allow_loopback = false;
  bool allow_loopback_keys = false;  // The store that has the keys is on this machine.
  static constexpr std::size_t kPoolsMax = 64;
  InlineVector<haproxy::BackendName, kPoolsMax> pools;  // haproxy.backends; empty = any that HAProxy has.
  Admission members;                                    // Who may join which of them.
};

struct Wanted {
  Goal goal = Goal::kNone;
  Objection objection = Objection::kNone;
  Ask ask = Ask::kNothing;      // With kOut and kAbsent: before it leaves rotation.
  std::uint16_t weight = 0;     // 1-256 for kInRotation and kUnverified; 0 once ShareWeights has put it on standby.
  bool is_verified = false;     // With kDrain: its endpoint has answered, so a server may be added for it.
  bool is_unconfirmed = false;  // Its endpoint has lapsed (identity.h): the floor does not hold it.
  Instant changes_at = kNever;  // When the answer changes by time alone.
};

[[nodiscard]] constexpr bool needs_probe(const Wanted& wanted) {
  return wanted.goal == Goal::kUnverified || (wanted.goal == Goal::kDrain && !wanted.is_verified);
}

[[nodiscard]] Wanted wanted(const TaskRecord& record, const Policy& policy, Instant now);
/// It is there, and out only because of `shoal maint`.
[[nodiscard]] bool is_in_maintenance_by_wish(const TaskRecord& record);
[[nodiscard]] Objection objection(const TaskRecord& record, const Policy& policy);
/// To an address as a server's, or as a task's that is to be asked. An empty one is nobody's.
[[nodiscard]] Objection objection(const IpAddress& addr, bool allow_loopback);

}  // namespace shoal::sidecar
