// Evidence for Endpoints from one HAProxy: gaps in which the listener at a server's endpoint may have changed, seen by
// HAProxy's check or by probes, and tasks that turn up at the endpoint of a server without a task.
//
// While a server that is down awaits its task's proof, its check is stopped: it would bring the server up for anybody.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/hash_chains.h"
#include "base/time.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/server_task.h"
#include "sidecar/tasks/connects.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class CheckGaps {
 public:
  CheckGaps(const GoalInputs& inputs, Endpoints& endpoints, ServerTable& table, PlanSchedule& schedule)
      : inputs_(inputs),
        registry_(inputs.registry),
        endpoints_(endpoints),
        table_(table),
        schedule_(schedule),
        unclaimed_(table.capacity()) {}

  /// HAProxy's whole table has been read; it was asked for at `asked_at`.
  void on_table(Instant now, Instant asked_at);
  /// HAProxy alone may have revived a server while no sidecar ran. True if its row of `show stat` is to be asked for.
  [[nodiscard]] bool wants_history(Instant now, const Server& server) const;
  void on_history(Instant now, Server& server, std::string_view reply);
  /// A probe has a result, which is not in the server's history yet.
  void on_probe_result(Instant now, Server& server, ConnectResult result);
  /// No check has watched its endpoint meanwhile, and its task may have died unnoticed: it needs a proof.
  void on_ejection_ended(Instant now, const Server& server);
  static void on_process_replaced(Server& server) { server.gaps.up_seen_at_ = kNever; }
  /// Step::kStopCheck, Step::kStartCheck or Step::kNone. It goes before the server's other steps.
  [[nodiscard]] Step check_step(Instant now, const Server& server);
  /// A step joins the batch. True if the whole table has to show its result.
  [[nodiscard]] bool on_step(Instant now, Server& server, Step step);
  /// The last table had a server that no task has spoken for.
  [[nodiscard]] bool has_unclaimed() const { return has_unclaimed_; }
  /// When the table is to be read again; kNever = at the usual time.
  [[nodiscard]] Instant next_poll(Instant now) const;
  /// A task's record has changed: it may have the endpoint of servers that no task claims.
  void on_task_changed(const TaskRecord& task);
  /// The task claims this server.
  void on_claimed(std::uint32_t row, const TaskRecord& task);
  /// Before each decision about the server. `task` may be null.
  void examine(Instant now, std::uint32_t row, const TaskRecord* task);
  /// The task's host has been silent for seconds, also on its lifeline. That is a gap if HAProxy does not reach it
  /// either.
  void on_long_silence(Instant now, const TaskRecord& task);

 private:
  /// With `at_once` its task has had its time to answer already.
  void doubt(Instant now, Server& server, bool at_once = false);
  [[nodiscard]] bool shows_gap(Instant now, Instant asked_at, Server& server, const TaskRecord* task) const;
  void judge_history(Instant now, Server& server);
  /// The sidecar has just started, and living tasks may not have spoken yet.
  [[nodiscard]] bool awaits_claims(Instant now) const;
  [[nodiscard]] bool is_claimed(const Server& server) const;

  const GoalInputs inputs_;
  const Registry& registry_;
  Endpoints& endpoints_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  HashChains unclaimed_;  // Rows without a task, by their endpoint.
  bool has_unclaimed_ = false;
  bool has_revived_ = false;
  bool lacks_history_ = false;
  Instant poll_until_{};
  Instant first_table_at_ = kNever;
};

}  // namespace shoal::sidecar
