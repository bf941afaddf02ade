// OldProcesses tracks which servers may still have requests in the HAProxy processes that a reload has replaced
// (haproxy/runtime/retired_process.h). It polls the servers that have left rotation, because a server is drained only
// when no process has a request for it.
//
// Idle clients can keep an old process alive for hours, but the sidecar tracks only a few processes, for a limited
// time, and then abandons them. Some configurations let an old process forward all new requests to the current process
// (the "hand-over"). Before the sidecar abandons such a process, it starts the hand-over and polls all servers there. A
// server that is idle at that poll stays idle there, so its later drain need not wait for that process.
#pragma once

#include <bitset>
#include <cstdint>

#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

class OldProcesses {
 public:
  OldProcesses(const GoalInputs& inputs, ServerTable& table) : inputs_(inputs), table_(table) {}

  // on_retired(), on_count() and on_gone() handle the session's events kRetired, kOldCount and kOldGone.
  /// `has_read` is true if this HAProxy's server table has been read at least once since the sidecar started.
  void on_retired(const haproxy::SessionEvent& event, const BackendCatalog& backends, bool has_read, Reporter& report);
  /// Records that the configuration of this old process supports the hand-over. Call this after on_retired().
  void expect_hand_over(std::size_t process) { hands_over_[process] = true; }
  void on_count(const haproxy::SessionEvent& event, Reporter& report);
  void on_gone(Instant now, const haproxy::SessionEvent& event, Reporter& report);
  /// Saves the server's address when a new HAProxy process appears.
  /// REQUIRES: `server` still has the state that the previous process reported.
  static void remember_address(Server& server);
  /// Discards earlier results that found the server idle in old processes, so that it is polled again.
  static void poll_again(Server& server);

  /// Returns true if a process was replaced before the sidecar had read its servers. That process may have requests for
  /// any task.
  [[nodiscard]] bool has_unread() const { return unread_.any(); }
  void poll_soon() { poll_at_ = Instant{}; }
  /// Polls the servers that have left or are leaving rotation, in each old process that has them.
  void poll(Instant now, haproxy::RuntimeSession& session);
  /// A server that may have requests in an abandoned process is not reported as drained. This function lifts that
  /// restriction once the server's task is gone, or after a day.
  void expire_abandoned(Instant now, Server& server, Reporter& report) const;

  /// Returns the row of a `server-template` slot that has the task's address, belongs to no task, and exists only in
  /// old processes. Returns ServerTable::kNone if there is none.
  [[nodiscard]] std::uint32_t find_unclaimed_slot(const TaskRecord& task) const;
  /// Moves the old-process state from row `unclaimed` to the task's `row`, and erases `unclaimed`.
  void take_over(std::uint32_t row, std::uint32_t unclaimed);
  static void inherit(Server& server, const Server& previous);

 private:
  using State = OldRequests::State;

  /// Returns the old processes that support the hand-over, and that the sidecar may soon have to abandon.
  [[nodiscard]] std::bitset<haproxy::kOldMax> soon_abandoned(Instant now, const haproxy::RuntimeSession& session) const;

  GoalInputs inputs_;
  ServerTable& table_;
  std::bitset<haproxy::kOldMax> unread_;
  std::bitset<haproxy::kOldMax> hands_over_;
  Instant poll_at_{};
  Instant abandoned_until_ = kNever;
};

}  // namespace shoal::sidecar
