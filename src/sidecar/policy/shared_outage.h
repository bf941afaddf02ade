// Tells when the tasks of a backend may be going into an outage together, or coming out of one. Pure.
//
// Suppose that v1 is chosen, v2 stands by, and their database fails for a minute. Each task notices the failure and the
// recovery at its own next health check. For a moment at either end, v2 can look healthier than v1, although it is not.
#pragma once

#include <span>

#include "base/time.h"
#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// The state of one backend. It is valid in zeroed memory.
class SharedOutage {
 public:
  /// Tasks notice the same event within this time of each other. By default a health check runs every 2 s and may take
  /// 1 s, and a task takes some seconds to reconnect.
  static constexpr Duration kSpread = 5s;
  /// A standby member that has not answered the sidecar for so long is cut off, even if gossip has yet to say so.
  static constexpr Duration kAnswersWithin = 3s;

  /// Returns the phase for a decision about these servers. `asks_members` says that a standby task is asked by gossip,
  /// and so answers at once; a key in etcd answers only with the next renewal of its lease.
  OutagePhase update(Instant now, const BackendPolicy& policy, std::span<const Candidate> servers, bool asks_members);
  /// Returns when the phase changes by time alone.
  [[nodiscard]] Instant next_deadline(Instant now) const;

 private:
  Instant onset_until_{};
  Instant recovery_until_{};
  Instant unanswered_since_{};
  // These describe the previous update.
  bool had_ready_server_ = false;
  bool was_shared_ = false;
  bool was_unanswered_ = false;
};

}  // namespace shoal::sidecar
