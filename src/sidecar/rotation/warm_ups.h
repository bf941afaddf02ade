// WarmUps implements task.warm_up for one HAProxy: it gives a newly started worker (the user's server, run by a `shoal
// task` process) fewer requests until it is warm.
//
// A warm-up only lowers the task's weight, never to 0, and does so before decide() chooses the final weights. So
// traffic splitting and failover work as with any other weight, and no request has to queue in HAProxy.
//
// A server is compared with its peers: the healthy servers in rotation that belong to the same traffic share (such as
// `version=v2 5%`). The warmest server of that group keeps its full weight, so a warm-up has no effect on a lone task.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/time.h"
#include "base/warm_up.h"
#include "sidecar/policy/decide.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// Returns why task.warm_up cannot work in a backend, or an empty string if it can. `backend` is null if unknown.
[[nodiscard]] std::string_view why_no_warm_up(const Options& options, const PoolFact* backend);

class WarmUps {
 public:
  WarmUps(const GoalInputs& inputs, ServerTable& table, PlanSchedule& schedule, const BackendCatalog& catalog)
      : inputs_(inputs), table_(table), schedule_(schedule), catalog_(catalog) {}

  /// Returns true if the server is not warm yet, so that its weight depends on the other servers of its backend.
  [[nodiscard]] bool is_pending(const Server& server) const;
  /// Lowers the weights of the servers that are not warm yet, and returns true if there are any. `rows` lists all
  /// servers of one backend, and `candidates` has an entry for each. `is_seen` is true if HAProxy's current server
  /// table is known.
  bool lower_weights(Instant now, std::span<const std::uint32_t> rows, std::span<Candidate> candidates, bool is_seen);
  /// Call this after the counters of the servers in `rows` have been read.
  void on_counters(Instant now, std::span<const std::uint32_t> rows);
  /// Returns true if the counters should be read more often, because a server is warming up.
  [[nodiscard]] bool is_alert(Instant now) const { return now < alert_until_; }

 private:
  using Phase = WarmUpState::Phase;
  struct Peers;

  [[nodiscard]] WarmUp wanted_by(const Server& server) const;
  void update_phase(Instant now, Server& server, const Candidate& candidate);
  void update_level(Instant now, Server& server, const Candidate& candidate, const Peers& peers);

  const GoalInputs inputs_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  const BackendCatalog& catalog_;
  Instant alert_until_{};
};

}  // namespace shoal::sidecar
