// Keeps the servers of one HAProxy from sending requests to whoever has their task's address now. That something
// accepts a connection does not prove who it is.
//
//   lapse        The endpoint was silent or refused, for HAProxy's check or for the floor's probes. The task is asked
//                (Registry::doubt), and only its answer brings the server back. Until then a server that is down
//                stays down: its check is stopped. Any other goes into maintenance after kConfirmWithin, whatever the
//                floor says. A key's answer is the renewal of its lease (LeaseFact).
//   displaced    No task claims the server, and another task has its endpoint: it is removed at once. For a server that
//                a task claims, places.cc decides that.
//
// goal_of (server_goal.h) acts on what is noted here.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "base/time.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/server_table.h"
#include "sidecar/tasks/connects.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class IdentityGuard {
 public:
  IdentityGuard(Registry& registry, ServerTable& table, PlanSchedule& schedule)
      : registry_(registry), table_(table), schedule_(schedule), unclaimed_(table.capacity()) {}

  /// HAProxy's whole table has been read; it was asked for at `asked_at`.
  void on_table(Instant now, Instant asked_at);
  /// HAProxy alone may have revived a server while no sidecar ran. True if its row of `show stat` is to be asked for.
  [[nodiscard]] bool wants_history(Instant now, const Server& server) const;
  void on_history(Instant now, Server& server, std::string_view reply);
  /// The floor's probe has a result, which the floor has not taken yet.
  void on_probe_result(Instant now, Server& server, ConnectResult result);
  /// No check has watched its endpoint meanwhile, and a dead task's key lasts longer than a pause: it has to be
  /// renewed.
  void on_ejection_ended(Instant now, const Server& server);
  static void on_process_replaced(Server& server) { server.identity.up_seen_at_ = kNever; }
  /// Step::kStopCheck, Step::kStartCheck or Step::kNone. It goes before the server's other steps.
  [[nodiscard]] Step check_step(Instant now, const Server& server);
  /// A step joins the batch. True if the whole table has to show its result.
  [[nodiscard]] bool on_step(Instant now, Server& server, Step step);
  /// When the table is to be read again; kNever = at the usual time.
  [[nodiscard]] Instant next_poll(Instant now) const;
  /// A task's record has changed: it may have the endpoint of servers that no task claims.
  void on_task_changed(Instant now, const TaskRecord& task);
  /// The task claims this server.
  static void on_claimed(Server& server, const TaskRecord& task);

 private:
  [[nodiscard]] static bool has_lapsed(Instant now, Instant asked_at, Server& server, const TaskRecord* task);
  void judge_history(Instant now, Server& server);
  /// The sidecar has just started, and living tasks may not have spoken yet.
  [[nodiscard]] bool awaits_claims(Instant now) const;
  [[nodiscard]] bool is_claimed(const Server& server) const;
  void note_lapse(Instant now, Server& server);
  void judge_unclaimed(Instant now, std::uint32_t row);

  Registry& registry_;
  ServerTable& table_;
  PlanSchedule& schedule_;
  ZeroedArray<std::uint64_t> unclaimed_;  // By row: the key of its endpoint if no task claimed it in the last table.
  bool has_unclaimed_ = false;
  bool has_revived_ = false;
  bool lacks_history_ = false;
  Instant poll_until_{};
  Instant first_table_at_ = kNever;
};

}  // namespace shoal::sidecar
