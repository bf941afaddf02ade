// Carries the state of each server from one HAProxy process to the next, as a state file does for `server` lines.
//
// When a process is replaced, what it last showed of a server is saved: address, slot, weight, drain or maintenance,
// health. A process that still runs is asked for its table once more, since an operator may just have changed it. Until
// the new process shows that state, the server's steps come from here and not from the reconciler. Whatever that
// process shows meanwhile (nothing, a half-done step, what it has loaded from its files) changes nothing of the saved
// state, so that survives further reloads too.
//
// `state_to_restore` (target.h) says what each server is restored as. One that was down stays down until its check
// passes. A slot with nothing to restore is put into maintenance.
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

  // The session's events.
  void on_down(Instant now) { down_since_ = earlier(down_since_, now); }
  /// REQUIRES: the servers are still as the previous process showed them.
  void on_up(Instant now, bool is_replaced);
  void on_retired(Instant now, std::uint8_t process, haproxy::RuntimeSession& session);
  /// `table` is empty if that process has ended without an answer.
  void on_old_table(Instant now, std::uint8_t process, std::string_view table);
  /// The step has joined a batch. A mark on a server that it adds cannot come from a file, so it is an operator's.
  static void on_step(Server& server, Step step);
  /// If the server's task has just moved to another port, an operator's mark on it is restored on the new server.
  void pass_on_mark(Instant now, const Server& former);

  /// The refill waits for the old process's table until then: briefly, and not at all once it has come.
  [[nodiscard]] Instant refill_at() const { return refill_at_; }
  /// While HAProxy takes the addresses of some slots, the others wait: all are to begin serving together.
  void set_addresses_pending(bool are_pending) { are_addresses_pending_ = are_pending; }
  [[nodiscard]] bool are_addresses_pending() const { return are_addresses_pending_; }

  /// The next step towards the saved state, which may be Step::kNone. Nothing when the server needs no restoring (any
  /// more). `endpoint` is where `goal` wants it.
  [[nodiscard]] std::optional<PlannedStep> next_step(Instant now, std::uint32_t row, const Decision& goal,
                                                     const Endpoint& endpoint, Reporter& report);
  /// Servers from a written file need no step, but start one failed check away from down. Gives them the health that
  /// they had.
  void restore_health(haproxy::RuntimeSession& session);

 private:
  /// `process`: the old process that the present one becomes, if it goes on. True if any state was saved.
  bool save_all(Instant now, std::uint8_t process);
  static void update(Instant now, Server& server, const haproxy::ServerRow& shown);
  [[nodiscard]] bool is_outdated(Instant now, const Server& server) const;
  [[nodiscard]] std::optional<PlannedStep> restoring_step(Instant now, const Server& server, const Decision& goal,
                                                          const Endpoint& endpoint) const;

  GoalInputs inputs_;
  ServerTable& table_;
  const SlotTable& slots_;
  PlanSchedule& schedule_;
  IndexSet healthy_;  // Rows for `restore_health`.
  Instant down_since_ = kNever;
  Instant refill_at_{};
  std::uint8_t last_retired_ = SavedState::kNoProcess;
  bool are_addresses_pending_ = false;
};

}  // namespace shoal::sidecar
