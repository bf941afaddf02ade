// PlannedPauses finds the backends of one HAProxy whose requests should wait for the chosen version, because that
// version is only restarting. A version is "chosen" if the backend's rule gives it a share of the requests. This class
// collects the facts from the servers and the tasks, and policy/pause.h judges them.
//
// It also follows the pauses of the "fallback", the version that takes over if a new one fails. For example, v3 has
// just replaced v2, and v1 is on standby. If v3 crashes or is rolled back while v2 restarts, requests wait for v2.
#pragma once

#include <cstdint>
#include <span>

#include "base/containers.h"
#include "base/index_set.h"
#include "sidecar/policy/pause.h"
#include "sidecar/policy/share_rules.h"
#include "sidecar/policy/tiers.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

class PlannedPauses {
 public:
  PlannedPauses(const Registry& registry, const Options& options, const ShareRules& rules, const ServerTable& table,
                PlanSchedule& schedule, const BackendCatalog& catalog)
      : registry_(registry), options_(options), rules_(rules), table_(table), schedule_(schedule), catalog_(catalog) {}

  /// Sets whether HAProxy has the hold, which lets requests wait while a backend has no server.
  void set_hold(bool has_hold) { has_hold_ = has_hold; }
  /// Returns the value for BackendPolicy::awaits_chosen. `servers[i]` describes the table's row `rows[i]`.
  [[nodiscard]] bool update(Instant now, const BackendPolicy& policy, std::span<const std::uint32_t> rows,
                            std::span<const Candidate> servers, Reporter& report);
  /// Lets another version stand in at once, because HAProxy cannot hold more requests.
  void give_up(std::uint32_t backend);
  /// Forgets the pause of a backend that has no rule or no server.
  void forget(std::uint32_t backend);
  /// Returns the numbers of the backends whose requests wait.
  [[nodiscard]] const IndexSet& waiting() const { return waiting_; }

 private:
  struct Fallback {
    Pause pause;
    share::VersionId version = 0;
    bool is_followed = false;  // True while the version can serve, or is in a planned pause.
    bool is_paused = false;
    bool has_started = false;  // True if a task of the version has been seen starting in this pause.
  };

  [[nodiscard]] const TaskRecord* live_task_of(std::uint32_t row) const;
  [[nodiscard]] bool is_about_to_serve(const Server& server, const Candidate& candidate) const;
  void add_new_task(const BackendRule& rule, share::VersionId version, const TaskRecord& task, PauseSigns& signs) const;
  void add_known_task(Instant now, const TaskRecord& task, PauseSigns& signs) const;
  /// Describes the tasks of `version`, or those of the chosen versions if it is 0.
  [[nodiscard]] PauseSigns read_signs(Instant now, const BackendRule& rule, share::VersionId version,
                                      std::span<const std::uint32_t> rows, std::span<const Candidate> servers) const;
  [[nodiscard]] bool awaits_fallback(Instant now, const BackendRule& rule, const Tiers& tiers, Duration hold,
                                     std::span<const std::uint32_t> rows, std::span<const Candidate> servers);

  const Registry& registry_;
  const Options& options_;
  const ShareRules& rules_;
  const ServerTable& table_;
  PlanSchedule& schedule_;
  const BackendCatalog& catalog_;
  ZeroedArray<Pause> pauses_{ServerTable::kBackendsMax + 1};  // The index is the backend's number.
  ZeroedArray<Fallback> fallbacks_{ServerTable::kBackendsMax + 1};
  IndexSet waiting_{ServerTable::kBackendsMax + 1};
  bool has_hold_ = false;
};

}  // namespace shoal::sidecar
