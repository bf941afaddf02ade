// CheckGaps watches one HAProxy's servers for signs that another program may have taken over a server's address, and
// reports them to Endpoints. One sign is a "gap": a period in which HAProxy's health check or the probes of the sidecar
// (this process) could not connect. The other sign is a task (the parent process of a user's server) that announces the
// address of a server which belongs to no task.
//
// After a gap, the task must prove that it is still alive, by replying to the sidecar or renewing its etcd lease. If
// the server is down, its health check is stopped until that proof arrives, because the check would pass for any
// listener.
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

  /// Call this after HAProxy's whole server table has been read. `asked_at` is when the table was requested.
  void on_table(Instant now, Instant asked_at);
  /// Returns true if the caller should fetch the server's `show stat` row for on_history(). The row shows whether the
  /// server went down and came back while no sidecar was running.
  [[nodiscard]] bool wants_history(Instant now, const Server& server) const;
  void on_history(Instant now, Server& server, std::string_view reply);
  /// Call this before the result is recorded in `server.probe`.
  void on_probe_result(Instant now, Server& server, ConnectResult result);
  /// Demands a proof from the server's task, if the task has a way to give one. No health check ran while the server
  /// was ejected from rotation, so the task may have died unnoticed.
  void on_ejection_ended(Instant now, const Server& server);
  static void on_process_replaced(Server& server) { server.gaps.up_seen_at_ = kNever; }
  /// Returns Step::kStopCheck, Step::kStartCheck or Step::kNone. This step precedes any other change to the server.
  [[nodiscard]] Step check_step(Instant now, const Server& server);
  /// Call this when a step's commands are queued for HAProxy. Returns true if the whole server table must be read to
  /// see their result.
  [[nodiscard]] bool on_step(Instant now, Server& server, Step step);
  /// Returns true if the last server table had a server for which no task has announced itself.
  [[nodiscard]] bool has_unclaimed() const { return has_unclaimed_; }
  /// Returns when the server table should be read again, or kNever if the regular interval is enough.
  [[nodiscard]] Instant next_poll(Instant now) const;
  /// Schedules a new decision for the servers that have this task's address but belong to no task.
  void on_task_changed(const TaskRecord& task);
  /// Call this when the server in `row` is assigned to `task`.
  void on_claimed(std::uint32_t row, const TaskRecord& task);
  /// Call this before each decision about the server. `task` may be null.
  void examine(Instant now, std::uint32_t row, const TaskRecord* task);
  /// Call this when the task's host has not responded for seconds, not even on its keep-alive connection with the
  /// sidecar. This counts as a gap if HAProxy cannot reach the server either.
  void on_long_silence(Instant now, const TaskRecord& task);

 private:
  /// Records a gap, and demands a proof from the server's task. With `at_once`, the task gets no grace period to reply.
  void doubt(Instant now, Server& server, bool at_once = false);
  [[nodiscard]] bool shows_gap(Instant now, Instant asked_at, Server& server, const TaskRecord* task) const;
  void judge_history(Instant now, Server& server);
  /// Returns true just after the sidecar's start, when live tasks may not have announced themselves yet.
  [[nodiscard]] bool awaits_claims(Instant now) const;
  [[nodiscard]] bool is_claimed(const Server& server) const;

  const GoalInputs inputs_;
  const Registry& registry_;
  Endpoints& endpoints_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  HashChains unclaimed_;  // This is an index, by address, of the servers that have no task.
  bool has_unclaimed_ = false;
  bool has_revived_ = false;
  bool lacks_history_ = false;
  Instant poll_until_{};
  Instant first_table_at_ = kNever;
};

}  // namespace shoal::sidecar
