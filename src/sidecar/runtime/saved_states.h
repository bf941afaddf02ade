// SavedStates carries the state of each server from one HAProxy process to the next, as HAProxy's own state file does
// for static servers. saved_states.cc opens with an example.
//
// When a process is replaced, the last known state of each server is saved: address, `server-template` slot, weight,
// admin state and health. If the old process is still running, its server table is read once more, because an operator
// may just have changed it.
//
// Until the new process reports the saved state, this class chooses the server's commands ("steps") in place of the
// code that normally does so. Nothing that the new process reports in the meantime alters the saved state, so the state
// also survives a second reload.
//
// `state_to_restore` (target.h) determines the state that each server gets. A server that was down stays down until its
// health check passes. A slot with nothing to restore is put into maintenance.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/index_set.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"
#include "sidecar/table/slots.h"

namespace shoal::sidecar {

class SavedStates {
 public:
  SavedStates(const GoalInputs& inputs, ServerTable& table, const SlotTable& slots, PlanSchedule& schedule)
      : inputs_(inputs), table_(table), slots_(slots), schedule_(schedule), healthy_(table.capacity()) {}

  // The next four methods handle events of the RuntimeSession.
  void on_down(Instant now) { down_since_ = earlier(down_since_, now); }
  /// REQUIRES: the ServerTable still holds the states that the previous process reported.
  void on_up(Instant now, bool is_replaced);
  void on_retired(Instant now, std::uint8_t process, haproxy::RuntimeSession& session);
  /// Handles the old process's `show servers state` reply. `table` is empty if the process exited without replying.
  void on_old_table(Instant now, std::uint8_t process, std::string_view table);
  /// Call this when a step's commands are queued. It records whether the sidecar added the server, in which case an
  /// unexpected drain or maintenance comes from an operator and not from an outdated file.
  static void on_step(Server& server, Step step);
  /// If the task of `former` has just moved to another port, carries an operator's drain or maintenance over to the
  /// task's new server.
  void pass_on_mark(Instant now, const Server& former);

  /// Returns the earliest time to start restoring servers. Restoring waits briefly for the old process's server table,
  /// and may start as soon as that table arrives.
  [[nodiscard]] Instant refill_at() const { return refill_at_; }
  /// Sets whether HAProxy is still applying new addresses to some slots. The other slots wait in the meantime, so that
  /// all begin serving together.
  void set_addresses_pending(bool are_pending) { are_addresses_pending_ = are_pending; }
  [[nodiscard]] bool are_addresses_pending() const { return are_addresses_pending_; }

  /// Returns the next step towards the saved state, or Step::kNone if the server has to wait. Returns nullopt if
  /// nothing is left to restore. `endpoint` is the server's desired address.
  [[nodiscard]] std::optional<PlannedStep> next_step(Instant now, std::uint32_t row, const Decision& goal,
                                                     const Endpoint& endpoint, Reporter& report);
  /// Sends `health up` for previously healthy servers that the new process loaded from haproxy.cfg. HAProxy starts such
  /// servers in a state in which a single failed check marks them down.
  void restore_health(haproxy::RuntimeSession& session);

 private:
  /// Saves the state of all servers, and returns true if any was saved. `process` is the replaced process's index among
  /// the old processes, or SavedState::kNoProcess if it has exited.
  bool save_all(Instant now, std::uint8_t process);
  static void update(Instant now, Server& server, const haproxy::ServerRow& shown);
  [[nodiscard]] bool is_outdated(Instant now, const Server& server) const;
  [[nodiscard]] std::optional<PlannedStep> restoring_step(Instant now, const Server& server, const Decision& goal,
                                                          const Endpoint& endpoint) const;

  GoalInputs inputs_;
  ServerTable& table_;
  const SlotTable& slots_;
  PlanSchedule& schedule_;
  IndexSet healthy_;  // Holds the rows that are waiting for restore_health().
  Instant down_since_ = kNever;
  Instant refill_at_{};
  std::uint8_t last_retired_ = SavedState::kNoProcess;
  bool are_addresses_pending_ = false;
};

}  // namespace shoal::sidecar
