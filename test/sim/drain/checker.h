// Checker verifies that a simulated `shoal task` correctly drains its child process, the worker. A task drains when it
// stops, when it restarts an unhealthy worker, and during a *renewal*, which starts a new worker before it stops the
// old one. Each HAProxy is controlled by a shoal sidecar, by a reader of etcd, or by the sidecar of shoal's Go
// prototype.
//
// There are three kinds of failure:
//
//   too early  The task signals its worker while any HAProxy process has a request in flight or can still send one.
//              It is also too early if the task exits before it has left the cluster. In a renewal, the task must first
//              leave rotation by reporting itself unready, and it is too early to request a drain before that.
//   too late   The signal or the exit is delayed by more than the polling intervals after it has become safe. Waiting
//              for idle connections to close is allowed only with etcd or the prototype. If a sidecar has died, the
//              signal may be delayed until the drain times out.
//   never      A drain does not end within its timeout.
//
// The task may cut a drain short in these cases, provided that it logs doing so:
//   - The drain has timed out.
//   - A second stop signal has arrived.
//   - During a restart or renewal, an HAProxy keeps sending new requests, and no request in flight is long-running.
//
// The task may skip the drain after SIGQUIT, if the serving worker has died, or if no worker was ready when the stop
// began.
//
// In the following cases the worker may be signalled while it is still in rotation, if no request is in flight:
//   - A renewal timed out while it waited for the task to leave rotation.
//   - The prototype controls HAProxy and the task is not stopping. The prototype removes only tasks that leave gossip.
//   - A reader of etcd controls HAProxy, and etcd has not confirmed the deletion of the task's key within 5 s.
//   - HAProxy's sidecar has died, and the task cannot block new connections.
//
// The task sees only TCP statistics, in which a stalled HTTP/1 response looks finished. Such a response may therefore
// be interrupted, unless a sidecar was asked to count the requests in flight.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "sim/drain/world.h"

namespace shoal::test::drain {

class Checker {
 public:
  Checker(const Scenario& scenario, World& world, Timeline& timeline);

  // Call the following methods for each event, before the event is delivered to the task.
  void on_stop_signal(bool fast);
  void on_worker_ready(std::uint32_t generation);
  void on_restart_wanted(std::uint32_t generation);
  void on_worker_exit(std::uint32_t generation);
  void on_gossip_left() { gossip_left_ = timeline_.now(); }
  /// Checks an action of the task. Call this before the action is applied to the World.
  void on_effect(const task::SupervisorEffect& effect);

  /// Returns the first failure, or an empty string if there was none.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  enum class Announced : std::uint8_t { kNothing, kReady, kUnready, kWithdrawn };

  void begin_stop();
  void check_withdrawal();
  void check_signal(const Worker& worker);
  void check_cut();
  void check_in_time(Instant began);
  void check_requests(const Worker& worker, bool is_in_rotation);
  void check_exit();
  void expect_restart(std::uint32_t generation);
  [[nodiscard]] bool is_stopping() const { return stop_began_ != kNever; }
  [[nodiscard]] bool may_still_send(const Proxy& proxy) const;
  [[nodiscard]] Instant witnesses_settled(Instant began) const;
  void announce(Announced what);
  void fail(std::string_view what);

  const Scenario& scenario_;
  World& world_;
  Timeline& timeline_;
  const task::StopBudget budget_;
  Announced announced_ = Announced::kNothing;
  Instant announced_at_{};
  // Records the last time that a new worker became ready or died, or that the health check requested a restart.
  Instant replacement_wanted_{};
  // Maps each worker's generation number to the time when its replacement was first requested.
  std::map<std::uint32_t, Instant> first_wanted_gone_;
  Instant renewal_ready_{};
  Instant cut_at_ = kNever;
  Instant second_stop_signal_ = kNever;
  Instant stop_began_ = kNever;
  bool stop_drains_ = false;
  Instant serving_worker_died_ = kNever;
  Instant last_worker_exit_{};
  Instant leave_began_ = kNever;
  Instant gossip_left_ = kNever;
  std::string failure_;
};

}  // namespace shoal::test::drain
