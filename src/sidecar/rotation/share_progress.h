// How one HAProxy follows the rules for shares: whether a change has arrived, which sides have no server, and what each
// side's requests have come to.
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

/// An event about one side of a backend's rule.
void log_side(EventKind kind, const haproxy::BackendName& backend, const share::Rule& rule, share::Side side,
              Reporter& report);

class ShareProgress {
 public:
  ShareProgress(const Registry& registry, ShareRules& rules, ServerTable& table, PlanSchedule& schedule)
      : registry_(registry), rules_(rules), table_(table), schedule_(schedule) {}

  /// An empty `backend`: all of them.
  void on_rules_changed(std::string_view backend);
  void on_decided(std::uint32_t backend, const BackendPolicy& policy, const BackendSummary& summary, bool has_standby,
                  Reporter& report);
  /// The step that follows from the server's decision.
  static void on_step(Server& server, Step step);
  /// These rows of one backend have new counters.
  void on_counters(Instant now, std::span<const std::uint32_t> rows);

  /// When to read the table again: HAProxy's checks change the shares, and may call for the standby. kNever: no need.
  [[nodiscard]] Instant next_poll(Instant now) const;
  /// A server of the backend that does not have what the last change of rules asks for yet; null if there is none.
  [[nodiscard]] const Server* find_unsettled(std::string_view backend) const;

 private:
  const Registry& registry_;
  ShareRules& rules_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  RollbackWatch rollbacks_{registry_, table_};
  // By backend.
  ZeroedArray<std::uint8_t> empty_sides_{ServerTable::kBackendsMax + 1};  // With a share and no server, as last logged.
  IndexSet with_rule_{ServerTable::kBackendsMax + 1};
  IndexSet with_standby_{ServerTable::kBackendsMax + 1};
};

}  // namespace shoal::sidecar
