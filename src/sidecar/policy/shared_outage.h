// SharedOutage detects when all tasks (instances of the user's server) of a backend may be entering or leaving an
// outage together. It does no I/O.
//
// Suppose that version v1 gets the requests, v2 is on standby (ready, but given no requests), and their database fails
// for a minute. Each task notices the failure and the recovery at its own next health check. So at the start and at the
// end of the outage, v2 can briefly look healthier than v1, although it is not.
#pragma once

#include <span>

#include "base/time.h"
#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// Tracks one backend. Zero-filled memory is a valid initial state.
class SharedOutage {
 public:
  /// Tasks notice the same event within this time of each other. By default a health check runs every 2 s and may take
  /// 1 s, and a task takes some seconds to reconnect.
  static constexpr Duration kSpread = 5s;
  /// A standby task that has not replied to the sidecar for this long counts as unreachable. Waiting for gossip to
  /// declare the task failed would take 6 s or more (test/sim/results.md).
  static constexpr Duration kAnswersWithin = 3s;

  /// Returns the current phase of the outage, if any. `asks_members` is true if the backend has tasks that use gossip.
  /// kAnswersWithin applies only in that case, because a task registered in etcd gives no sign of life until it next
  /// renews its lease.
  OutagePhase update(Instant now, const BackendPolicy& policy, std::span<const Candidate> servers, bool asks_members);
  /// Returns true if a chosen task is lost, and no standby or backup task has responded since. The caller must then ask
  /// those tasks, because their silence counts as an outage.
  [[nodiscard]] bool awaits_answer() const { return was_unanswered_; }
  /// Returns when the current phase times out, or kNever.
  [[nodiscard]] Instant next_deadline(Instant now) const;

 private:
  Instant onset_until_{};
  Instant recovery_until_{};
  Instant unanswered_since_{};
  // These flags hold what the previous call of update() found.
  bool had_ready_server_ = false;
  bool was_shared_ = false;
  bool was_unanswered_ = false;
};

}  // namespace shoal::sidecar
