// Proposes the outliers (outliers.h) among one HAProxy's servers for ejection, and keeps the time: haproxy.eject.
// Whether the floor has room, and whether one has to return early, is part of the decision (decide.h).
//
// An ejected server is taken out like any other, with weight 0 and maintenance. So its requests go on, its bound
// clients move, it does not look like an operator's, and the next sidecar brings it back.
//
// An ejection that does not help is undone: the other servers cannot carry the load, or the failures have moved on with
// the clients. It is not repeated for a while.
//
// When a whole backend fails, the first server to fail and the last to recover are outliers for a moment. Ejections
// near the beginning or the end of such an outage are pardoned.
#pragma once

#include <cstdint>
#include <span>

#include "base/containers.h"
#include "base/rng.h"
#include "sidecar/policy/load.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/tasks/task_record.h"

namespace shoal::sidecar {

class Ejector {
 public:
  Ejector(const Options& options, ServerTable& table, PlanSchedule& schedule, const BackendCatalog& catalog, Rng rng)
      : options_(options), table_(table), schedule_(schedule), catalog_(catalog), rng_(rng) {}

  [[nodiscard]] bool is_on(std::string_view backend) const {
    return options_.may_change_haproxy() && options_.eject.is_on(backend);
  }
  /// The counters of these rows, which are one backend's, have been read.
  void on_counters(Instant now, std::span<const std::uint32_t> rows, const UsualLoad& usual);
  /// Has the next decision end the ejection of this task's server, if it is ejected.
  void lift(Instant now, const TaskRecord& task);
  // Before and after each decision about the server. True if its ejection has just ended.
  [[nodiscard]] bool end_if_over(Instant now, Server& server, Reporter& report) const;
  [[nodiscard]] bool follow_decision(Instant now, Server& server, Reporter& report);

  [[nodiscard]] std::uint64_t ejections(std::uint32_t backend_number) const {
    return backends_[backend_number].ejections;
  }

 private:
  struct Backend {
    std::uint64_t ejections;
    TrafficSums since_ejection;  // Of the servers that stayed.
    EjectionPause for_clients;
    bool is_in_outage;
    Instant pardons_until;
  };

  [[nodiscard]] bool is_on_for(Outlier cause, std::string_view backend) const;
  [[nodiscard]] BackendSample sample(Instant now, std::span<const std::uint32_t> rows);
  void follow_outage(Instant now, std::span<const std::uint32_t> rows, const BackendSample& sampled);
  void pause_if_overloaded(Instant now, std::span<const std::uint32_t> rows, const UsualLoad& usual);
  /// For a server that fails. True if it stays because of its bound clients.
  [[nodiscard]] bool excuse(Instant now, const Server& server, std::span<const std::uint32_t> rows);
  void eject(Instant now, Server& server, Reporter& report);

  const Options& options_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  const BackendCatalog& catalog_;
  Rng rng_;
  ZeroedArray<Backend> backends_{ServerTable::kBackendsMax + 1};
};

/// For people.
[[nodiscard]] FixedString<255> ejection_reason(const OutlierFacts& facts);

}  // namespace shoal::sidecar
