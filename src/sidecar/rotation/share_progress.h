// ShareProgress tracks how one HAProxy follows the traffic-splitting rules. A rule such as `version=v2 5%` divides a
// backend's servers into groups, called "sides", and gives each side a share of the requests. This class tracks whether
// a changed rule has been applied, logs sides that have no server, and counts each side's requests.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/containers.h"
#include "sidecar/policy/share_rules.h"
#include "sidecar/rotation/rollback_watch.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// Logs an event about one side of a backend's rule.
void log_side(EventKind kind, const haproxy::BackendName& backend, const share::Rule& rule, share::Side side,
              Reporter& report);

class ShareProgress {
 public:
  ShareProgress(const Registry& registry, ShareRules& rules, ServerTable& table, PlanSchedule& schedule)
      : registry_(registry), rules_(rules), table_(table), schedule_(schedule) {}

  /// An empty `backend` means all backends.
  void on_rules_changed(std::string_view backend);
  void on_decided(std::uint32_t backend, const BackendPolicy& policy, const BackendSummary& summary, bool has_standby,
                  Reporter& report);
  /// Call this with the next change that the server needs in HAProxy, or with Step::kNone if it needs none.
  static void on_step(Server& server, Step step);
  /// Call this after the counters of one backend's servers (`rows`) have been read.
  void on_counters(Instant now, std::span<const std::uint32_t> rows);

  /// Returns when to read HAProxy's server table again, or kNever. Polling is needed because a failed health check
  /// changes the weights of the other servers, and may require servers that get no requests (on standby) to take over.
  [[nodiscard]] Instant next_poll(Instant now) const;
  /// Returns a server of the backend to which the latest rule has not been applied yet, or null if there is none.
  [[nodiscard]] const Server* find_unsettled(std::string_view backend) const;

 private:
  const Registry& registry_;
  ShareRules& rules_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  RollbackWatch rollbacks_{registry_, table_};
  // Holds, for each backend, a bit mask of the sides that were last logged as having a share but no server.
  ZeroedArray<std::uint8_t> empty_sides_{ServerTable::kBackendsMax + 1};
  IndexSet with_rule_{ServerTable::kBackendsMax + 1};
  IndexSet with_standby_{ServerTable::kBackendsMax + 1};
};

}  // namespace shoal::sidecar
