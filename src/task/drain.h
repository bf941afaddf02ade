// Drain decides when `shoal task` can stop its worker (the user's server) without losing requests. It relies on the
// sidecars, which run beside each HAProxy. The same two conditions apply to a stop, a restart and a renewal (replacing
// the worker with a new process):
//
//   1. No HAProxy sends new requests. Sidecars that use gossip confirm this. Sidecars and other programs that read
//      etcd are given time to react. If a sidecar is dead or cannot act, the task makes its listening socket drop new
//      connections, so that HAProxy's health check fails. With etcd, the only sign of a dead sidecar is that requests
//      keep arriving.
//   2. After that, no connection to the worker has a request in flight (see in_flight.h). The less the sidecars can
//      confirm, the more readily a connection is assumed to carry a request.
//
// The Supervisor sets the phase and enforces each phase's time limit. The phases and their outcomes are:
//
//   kStepAside: The task has announced `unready`, in order to leave rotation for a renewal.
//     kAside         The task is out of rotation, according to both the sidecars and etcd.
//   kInRotation: kStepAside has timed out, so the task is still getting requests.
//     kAside         The task has left rotation after all.
//     kDrained       The old worker has no request at this moment.
//     kStillBusy     The old worker has been busy for 2 s without a gap, but only with short requests.
//   kWithdraw: The task leaves rotation until a new worker is ready. The old worker is waiting to be stopped.
//     kDrained       Both conditions hold.
//     kUnconfirmed   The worker has no request, but some sidecar cannot confirm the drain.
//     kStillBusy     Short requests still arrive 5 s after condition 1 was met.
//   kWithdrawn: The task stays out of rotation, but no worker is waiting to be stopped. There is no outcome.
//   kDepart: The task leaves rotation permanently.
//     kDrained       Both conditions hold.
//     kUnconfirmed   Some sidecar cannot confirm the drain. kLeaveFirst follows.
//   kLeaveFirst: The task leaves the gossip cluster while the worker keeps serving.
//     kDrained       Both conditions hold.
//     kPortsIdle     The worker has had no connection for 2 s, etcd's readers have had time to react, and every
//                    sidecar has responded.
//
// In any phase, kLeft is reported once when the task has left both the cluster and etcd. If gossip or etcd is disabled,
// its part of each condition counts as met.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"
#include "task/in_flight.h"

namespace shoal::task {

class Drain final {
 public:
  enum class Phase : std::uint8_t { kNone, kStepAside, kInRotation, kWithdraw, kWithdrawn, kDepart, kLeaveFirst };
  enum class Outcome : std::uint8_t { kAside, kDrained, kUnconfirmed, kStillBusy, kPortsIdle, kLeft };

  /// Holds what the task currently knows about the sidecars and etcd.
  struct Witnesses {
    // True if every live sidecar has taken the task out of rotation. If all sidecars have disappeared, the value is
    // false, because their HAProxies may still send requests.
    bool sidecars_aside = false;
    // True if the drain is waiting for some sidecar, possibly one that joined after `on_sidecars_drained` was called.
    bool sidecar_awaited = false;
    bool sidecar_silent = false;  // True if some sidecar has not responded to the task's request to drain.
    bool sidecar_lost = false;    // True if a sidecar has disappeared, and its HAProxy may still send requests.
    // True if a sidecar cannot see the requests of a HAProxy process from before a reload.
    bool sidecar_unsure = false;
    bool uses_etcd = false;
    // True if the task's etcd value is JSON, and so can carry the state "draining". Sidecars take a draining task out
    // of rotation even if too few servers remain.
    bool etcd_says_draining = false;
    bool etcd_aside = false;  // True if the readers of etcd have had time to send requests elsewhere.
    bool etcd_left = false;   // True if the task's etcd keys are deleted, or the deletion has timed out.
  };
  /// Specifies how much evidence makes a connection count as a request, depending on the connection's source host.
  struct Criteria {
    // Applies to connections from hosts whose sidecars are all alive and can query all their HAProxy processes.
    Evidence from_live_sidecars = Evidence::kClear;
    Evidence from_others = Evidence::kClear;
    bool is_decisive = false;  // If true, the drain ends as soon as a check finds no request.
  };
  /// Holds the result of one inspection of the connections to the worker's ports.
  struct Traffic {
    std::uint64_t requests = 0;
    bool has_long_request = false;
    bool has_connection = false;  // True if a connection is open, or if the kernel cannot list the connections.
    bool has_fresh_request = false;
  };

  /// Call this after the Supervisor has handled each event, and before the resulting actions are carried out. Setting
  /// the current phase again has no effect.
  void set_phase(Instant now, Phase phase);
  /// Records the combined result of all sidecars for the current drain. `confirmed` is false if some sidecar does not
  /// understand drain requests, and so removes the server only when the task leaves the cluster.
  void on_sidecars_drained(bool confirmed);
  void on_gossip_left();
  /// Returns the next outcome for the Supervisor. After any change, call this until it returns nullopt.
  [[nodiscard]] std::optional<Outcome> poll(Instant now, const Witnesses& witnesses);

  /// Returns true if the listening sockets should drop new connections. Only `set_phase` and `poll` change the result.
  [[nodiscard]] bool blocks_connections() const { return blocked_since_ != kNever; }
  /// Records that the listening sockets could not be made to drop new connections.
  void on_block_failed() { block_failed_ = true; }

  /// Returns when the caller should next inspect the worker's connections, using `criteria`, and call `on_port_check`.
  [[nodiscard]] Instant next_port_check() const { return next_port_check_; }
  [[nodiscard]] Criteria criteria(Instant now) const;
  void on_port_check(Instant now, const Traffic& traffic);

 private:
  enum class Sidecars : std::uint8_t { kWaiting, kDrained, kCannotConfirm };
  enum class Leave : std::uint8_t { kMember, kLeftGossip, kReported };

  [[nodiscard]] bool is_departing() const { return phase_ == Phase::kWithdraw || phase_ >= Phase::kDepart; }
  [[nodiscard]] bool have_senders_stopped() const;
  [[nodiscard]] bool has_check_failed(Instant now) const;
  void follow_senders(Instant now);
  [[nodiscard]] std::optional<Outcome> judge(Instant now) const;

  Phase phase_ = Phase::kNone;
  Instant began_{};
  bool is_judged_ = false;
  Witnesses witnesses_;
  Sidecars sidecars_ = Sidecars::kWaiting;
  Leave leave_ = Leave::kMember;
  Instant blocked_since_ = kNever;
  bool block_failed_ = false;
  Instant decisive_since_ = kNever;
  // True if requests keep arriving during a stop, so some reader of etcd has not reacted.
  bool is_reader_lost_ = false;
  bool is_decisive_ = false;  // True if the drain is waiting only for requests in flight to finish.
  Instant next_port_check_ = kNever;
  std::optional<Traffic> traffic_;  // Holds the last port check's result until `poll` has evaluated it.
  Instant only_short_since_ = kNever;
  Instant unconnected_since_ = kNever;
};

}  // namespace shoal::task
