// What tasks and sidecars tell each other about a renewal through etcd, by the flags of lease_flags.h.
//
//   flag               raised by     means
//   kReturning         a task        It has withdrawn its key for a planned renewal, so requests should wait for it.
//   kNeeded            any sidecar   The withdrawn key's backend has no other server.
//   kPortUnreachable   any sidecar   The key has a new port, and the sidecar cannot connect to it.
//   kOldPortOpen       any sidecar   A HAProxy may still send new requests to the key's previous port.
//   kOldPortBusy       any sidecar   A HAProxy may still have requests in flight there.
//   kPortMoved         any sidecar   None of its HAProxies sends new requests to the previous port.
//
// The IDs of the last four include the new port, so a flag of one move says nothing of the next. A move is done when a
// sidecar has confirmed it and none has objected for a while. A move that needs no confirmation, such as the way back
// after a failure, also ends after a longer silence.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "base/time.h"
#include "etcd/calls.h"
#include "etcd/lease_flags.h"

namespace shoal::etcd {

/// The stages of a move to a new port, from worst to best.
enum class PortMove : std::uint8_t { kUnreachable, kOldPortOpen, kOldPortBusy, kDone };

/// The task's side, for one of its keys.
class KeyRenewal {
 public:
  static constexpr std::size_t kCallsMax = 2;

  struct Key {
    std::int64_t lease = 0;  // This is the last one that the key had, or 0.
    std::uint16_t port = 0;
    bool is_stored = false;  // etcd has the key as the task wants it.
    bool departs = false;
    bool returns = false;  // The task is in a planned renewal.
    bool wants_requests = false;
    bool needs_confirmation = false;
  };

  /// `calls` outlives this object.
  KeyRenewal(Calls& calls, Rng rng) : flags_(calls, kCallsMax, rng) {}

  /// Follows the key's state and etcd's answers. Call this at the end of each turn of the loop.
  void follow(Instant now, const Key& key);
  void on_deadline(Instant now) { flags_.on_deadline(now); }
  [[nodiscard]] Instant next_deadline() const { return flags_.next_deadline(); }

  [[nodiscard]] PortMove move() const { return move_; }
  /// Returns true if the move needs a confirmation, and no sidecar confirms it or has just objected.
  [[nodiscard]] bool is_unanswered() const { return awaits_confirmation() && !has_objection_; }
  /// Returns true if a sidecar has said during the present departure that the backend has no other server.
  [[nodiscard]] bool is_needed() const { return is_needed_; }

 private:
  [[nodiscard]] bool awaits_confirmation() const;
  void take_move_result(Instant now, const LeaseFlags::Result& result);

  LeaseFlags flags_;
  Key key_;
  PortMove move_ = PortMove::kDone;
  Instant moved_at_{};
  // These are the last times at which the old port may have been open, and busy.
  Instant open_at_{};
  Instant busy_at_{};
  bool was_serving_ = false;  // The key wanted requests at the old port. Otherwise sidecars see a new key, and no move.
  bool is_confirmed_ = false;
  bool has_objection_ = false;
  bool is_needed_ = false;
};

/// The sidecar's side, for all keys.
class SidecarRenewals {
 public:
  static constexpr std::size_t kCallsMax = 4;

  /// What the sidecar's HAProxies have of a key's server.
  struct Status {
    PortMove move = PortMove::kDone;
    bool is_last = false;  // Its backend has no other server.
    bool is_drained = true;
    bool is_managed = false;  // The sidecar knows the key, and is not in a dry run.
  };
  struct Servers {
    std::function<Status(std::string_view node)> status_of;
    std::function<void(std::string_view node, bool returns)> on_returning;
  };

  /// `calls` outlives this object. Keys beyond `nodes_max` are not followed.
  SidecarRenewals(Calls& calls, std::size_t nodes_max, Rng rng)
      : flags_(calls, kCallsMax, rng), nodes_max_(nodes_max) {}

  /// The key with this lease has moved to `port`, where `node` stands for it.
  void on_moved(Instant now, std::string_view node, std::int64_t lease, std::uint16_t port);
  /// The key of `node`, which had `lease`, is deleted or draining.
  void on_withdrawn(Instant now, std::string_view node, std::int64_t lease) { on_moved(now, node, lease, 0); }
  /// Raises, lowers and polls the flags. Call this at the end of each turn of the loop.
  void follow(Instant now, const Servers& servers);
  [[nodiscard]] Instant next_deadline() const { return earlier(flags_.next_deadline(), look_at_); }

 private:
  struct Followed {
    std::string node;
    bool is_move = false;  // Otherwise the key is withdrawn.
    Instant since{};
    Instant active_at{};            // The server last had requests, or was still moving, then.
    Instant returning_at = kNever;  // kReturning was last seen raised then.
  };

  // These two return false when nothing is left to follow.
  bool follow_move(Instant now, std::int64_t id, Followed& key, const Servers& servers);
  bool follow_withdrawal(Instant now, std::int64_t lease, Followed& key, const Servers& servers);

  LeaseFlags flags_;
  std::size_t nodes_max_;
  std::map<std::int64_t, Followed> keys_;  // The index is the number from which the flags' IDs derive.
  Instant look_at_ = kNever;
};

}  // namespace shoal::etcd
