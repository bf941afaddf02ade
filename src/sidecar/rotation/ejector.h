// Ejector implements haproxy.eject for one HAProxy. It proposes servers that do much worse than their peers
// (outliers.h) for temporary removal from rotation, and times these ejections. decide.h makes the choice: if too few
// servers would remain, it rejects a proposal or ends an ejection early.
//
// An ejected server gets weight 0 and maintenance, like any server that shoal takes out. So its requests in flight
// finish, and its sticky clients move. Weight 0 also distinguishes this from an operator's maintenance, so a restarted
// sidecar brings the server back.
//
// An ejection is undone, and not repeated for a while, if the other servers cannot carry the load, or if the failures
// follow the clients to another server.
//
// When a whole backend fails, the first server to fail and the last to recover briefly look like outliers. So an
// ejection near the start or end of such an outage is "pardoned": it stays short, and does not lengthen the next one.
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
  /// Call this after the counters of one backend's servers (`rows`) have been read.
  void on_counters(Instant now, std::span<const std::uint32_t> rows, const UsualLoad& usual);
  /// If the task's server is ejected, ends the ejection at the next decision.
  void lift(Instant now, const TaskRecord& task);
  // Call end_if_over() before each decision about the server, and follow_decision() after it. Both return true if the
  // server's ejection has just ended.
  [[nodiscard]] bool end_if_over(Instant now, Server& server, Reporter& report) const;
  [[nodiscard]] bool follow_decision(Instant now, Server& server, Reporter& report);

  [[nodiscard]] std::uint64_t ejections(std::uint32_t backend_number) const {
    return backends_[backend_number].ejections;
  }
  /// Returns a number that grows whenever the counters change a server's track record.
  [[nodiscard]] std::uint64_t verdict_changes() const { return verdict_changes_; }

 private:
  struct Backend {
    std::uint64_t ejections;
    TrafficSums since_ejection;  // Sums the traffic of the servers that stayed in rotation.
    EjectionPause for_clients;
    bool is_in_outage;
    Instant pardons_until;
    Instant excuses_until;  // Until this time, no track record is blamed.
  };

  [[nodiscard]] bool is_on_for(Outlier cause, std::string_view backend) const;
  [[nodiscard]] BackendSample sample(Instant now, std::span<const std::uint32_t> rows);
  void follow_outage(Instant now, std::span<const std::uint32_t> rows, const BackendSample& sampled);
  void follow_track_records(Instant now, std::span<const std::uint32_t> rows);
  void pause_if_overloaded(Instant now, std::span<const std::uint32_t> rows, const UsualLoad& usual);
  /// Returns true if a failing server should stay in rotation, because its sticky clients seem to cause the failures.
  [[nodiscard]] bool excuse(Instant now, const Server& server, std::span<const std::uint32_t> rows);
  void eject(Instant now, Server& server, Reporter& report);

  const Options& options_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  const BackendCatalog& catalog_;
  Rng rng_;
  std::uint64_t verdict_changes_ = 0;
  ZeroedArray<Backend> backends_{ServerTable::kBackendsMax + 1};
};

/// Returns a human-readable reason for an ejection.
[[nodiscard]] FixedString<255> ejection_reason(const OutlierFacts& facts);

}  // namespace shoal::sidecar
