// Coordinates a renewal through etcd, between a task, which runs the user's server and registers it under an etcd key,
// and the sidecars, which run beside the HAProxies. A renewal is the planned replacement of the server's process, and
// may move the service to a new port. Both sides use flags, which are leases without keys that one side creates
// ("raises") and the other side polls (lease_flags.h). A key is "withdrawn" if it is deleted or draining.
//
//   flag               raised by     meaning
//   kReturning         a task        The key is withdrawn only for a renewal, so requests should wait for the task.
//   kNeeded            any sidecar   The withdrawn key's backend has no other server.
//   kPortUnreachable   any sidecar   The sidecar cannot connect to the key's new port.
//   kOldPortOpen       any sidecar   A HAProxy may still send new requests to the old port.
//   kOldPortBusy       any sidecar   A HAProxy may still have requests in flight on the old port.
//   kPortMoved         any sidecar   None of this sidecar's HAProxies sends new requests to the old port.
//
// The IDs of the last four flags include the new port, so flags from one move do not affect the next. A move is done
// when a sidecar has confirmed it with kPortMoved, and no sidecar has objected with kOldPortOpen or kOldPortBusy for a
// few seconds. Some moves need no confirmation, such as the return to the old port after a failure. If nobody confirms
// such a move, it ends after a longer wait.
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

/// Lists the stages of a move to a new port, from least to most complete.
enum class PortMove : std::uint8_t { kUnreachable, kOldPortOpen, kOldPortBusy, kDone };

/// KeyRenewal implements the task's side of the protocol for one etcd key.
class KeyRenewal {
 public:
  static constexpr std::size_t kCallsMax = 2;

  struct Key {
    std::int64_t lease = 0;  // This is the key's most recent lease, or 0.
    std::uint16_t port = 0;
    bool is_stored = false;  // True if etcd has the key's current value.
    bool departs = false;
    bool returns = false;  // True if the task is in a renewal and will come back.
    bool wants_requests = false;
    bool needs_confirmation = false;
  };

  /// `calls` must outlive this object.
  KeyRenewal(Calls& calls, Rng rng) : flags_(calls, kCallsMax, rng) {}

  /// Updates the flags to match `key`, and processes etcd's responses. Call this at the end of each event loop
  /// iteration.
  void follow(Instant now, const Key& key);
  void on_deadline(Instant now) { flags_.on_deadline(now); }
  [[nodiscard]] Instant next_deadline() const { return flags_.next_deadline(); }

  [[nodiscard]] PortMove move() const { return move_; }
  /// Returns true if the move needs a confirmation but no sidecar has reacted, with either kPortMoved or kOldPortOpen.
  [[nodiscard]] bool is_unanswered() const { return awaits_confirmation() && !has_objection_; }
  /// Returns true if a sidecar has reported, during the task's current drain, that the backend has no other server.
  [[nodiscard]] bool is_needed() const { return is_needed_; }

 private:
  [[nodiscard]] bool awaits_confirmation() const;
  void take_move_result(Instant now, const LeaseFlags::Result& result);

  LeaseFlags flags_;
  Key key_;
  PortMove move_ = PortMove::kDone;
  Instant moved_at_{};
  // These are the last times at which kOldPortOpen and kOldPortBusy, respectively, were raised or their state was
  // unknown.
  Instant open_at_{};
  Instant busy_at_{};
  // True if the service was ready for requests on the old port. Otherwise the sidecars see a new key instead of a move,
  // so we must not wait for them to confirm a move.
  bool was_serving_ = false;
  bool is_confirmed_ = false;
  bool has_objection_ = false;
  bool is_needed_ = false;
};

/// SidecarRenewals implements the sidecar's side of the protocol for all keys.
class SidecarRenewals {
 public:
  static constexpr std::size_t kCallsMax = 4;

  /// Describes the state of a key's server in the sidecar's HAProxies.
  struct Status {
    PortMove move = PortMove::kDone;
    bool is_last = false;  // True if the backend has no other server.
    bool is_drained = true;
    bool is_managed = false;  // True if the sidecar knows the key and is not in a dry run.
  };
  struct Servers {
    std::function<Status(std::string_view node)> status_of;
    std::function<void(std::string_view node, bool returns)> on_returning;
  };

  /// `calls` must outlive this object. At most `nodes_max` keys are tracked.
  SidecarRenewals(Calls& calls, std::size_t nodes_max, Rng rng)
      : flags_(calls, kCallsMax, rng), nodes_max_(nodes_max) {}

  /// Starts to track a key that has moved to `port`. `node` names the key's server on the new port.
  void on_moved(Instant now, std::string_view node, std::int64_t lease, std::uint16_t port);
  /// Starts to track a key that is deleted or draining. `lease` is the key's last lease.
  void on_withdrawn(Instant now, std::string_view node, std::int64_t lease) { on_moved(now, node, lease, 0); }
  /// Raises, lowers and polls the flags. Call this at the end of each event loop iteration.
  void follow(Instant now, const Servers& servers);
  [[nodiscard]] Instant next_deadline() const { return earlier(flags_.next_deadline(), look_at_); }

 private:
  struct Followed {
    std::string node;
    bool is_move = false;  // True if the key changed its port, false if it was withdrawn.
    Instant since{};
    Instant active_at{};            // This is when the server last had requests or was still moving.
    Instant returning_at = kNever;  // This is when kReturning was last seen raised.
  };

  // These two methods return false when the key needs no more tracking.
  bool follow_move(Instant now, std::int64_t id, Followed& key, const Servers& servers);
  bool follow_withdrawal(Instant now, std::int64_t lease, Followed& key, const Servers& servers);

  LeaseFlags flags_;
  std::size_t nodes_max_;
  // The map is indexed by the lease ID, combined with the new port in the case of a move.
  std::map<std::int64_t, Followed> keys_;
  Instant look_at_ = kNever;
};

}  // namespace shoal::etcd
