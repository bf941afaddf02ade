// Applies task.warm_up to one HAProxy's servers.
//
// A warm-up lowers only the task's own weight, never to 0, and does so before `decide` runs. Shares, standby and the
// removal floor therefore hold as for any other weight, and no request has to queue in HAProxy. A server is compared
// with its peers, which are the healthy servers that get requests for the same share. One of them always has its full
// weight, so a warm-up does nothing to a lone task.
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

/// Returns why task.warm_up has no effect in a backend, or nothing if it has. `backend` is null if it is not known.
[[nodiscard]] std::string_view why_no_warm_up(const Options& options, const PoolFact* backend);

class WarmUps {
 public:
  WarmUps(const GoalInputs& inputs, ServerTable& table, PlanSchedule& schedule, const BackendCatalog& catalog)
      : inputs_(inputs), table_(table), schedule_(schedule), catalog_(catalog) {}

  /// Returns true if the server is not warm yet, so that it has to be decided together with its backend.
  [[nodiscard]] bool is_pending(const Server& server) const;
  /// Lowers the weights of the servers that are not warm yet, and returns true if there are any. `rows` are all of one
  /// backend's, and `candidates` has one entry for each. `is_seen` says that HAProxy's present table is known.
  bool lower_weights(Instant now, std::span<const std::uint32_t> rows, std::span<Candidate> candidates, bool is_seen);
  /// Notes that these rows have new counters.
  void on_counters(Instant now, std::span<const std::uint32_t> rows);
  /// Returns true while a server warms up, so that the counters are to be read often.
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
