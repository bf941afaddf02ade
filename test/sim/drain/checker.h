// What must hold in every drain, judged by the world and by what the task does to it.
//
//   too early   A worker is signalled only when no HAProxy can send it a request and it has none in flight, in any
//               process. A renewal withdraws the task only where it is out of rotation already. The task exits after
//               its leave.
//   too late    Once that is so, the signal or the exit follows within the witnesses' polling intervals. Idle
//               connections explain a delay only with etcd or the prototype; a sidecar's death explains any.
//   never       Every drain ends within its time limit.
//
// A worker may be signalled too early in these cases, and no others:
//   - the cut is noted, and the drain's time is up, or a second stop signal has come, or outside a stop a HAProxy goes
//     on sending and no request is a long one;
//   - SIGQUIT;
//   - the serving worker has died, or none was ready when the stop began.
// These HAProxys may still send requests, though none may be in flight:
//   - any, in a renewal that could not step aside in its time;
//   - the prototype's, unless the task stops: only a leave takes the task out there;
//   - those that read etcd, once etcd has not confirmed the key's removal for 5 s;
//   - one whose sidecar has died, where the task cannot block new connections.
// An HTTP/1 answer that pauses looks finished. It may be cut only where no sidecar was asked to count it.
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

  // What happens to the task, before the task hears of it.
  void on_stop_signal(bool fast);
  void on_worker_ready(std::uint32_t generation);
  void on_restart_wanted(std::uint32_t generation);
  void on_worker_exit(std::uint32_t generation);
  void on_gossip_left() { gossip_left_ = timeline_.now(); }
  /// What the task does, before the world is changed by it.
  void on_effect(const task::SupervisorEffect& effect);

  /// The first breach; empty if there was none.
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
  Instant replacement_wanted_{};  // When a new generation was ready or died, or health asked for a restart.
  std::map<std::uint32_t, Instant> first_wanted_gone_;  // By generation.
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
