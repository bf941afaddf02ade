// SessionShutdowns sends `shutdown sessions server` for servers whose host has stopped responding (silent_hosts.h), so
// that HAProxy retries their requests elsewhere. It covers one HAProxy, including the old processes left by reloads.
//
// The command would also abort requests that are still connecting, which HAProxy does not retry. So the sessions are
// listed first where possible, and the command is delayed until the server's last connection attempt has timed out. No
// new attempts start, because the server is out of rotation.
//
// It also ends the sessions of a task whose token is revoked, whether or not HAProxy retries them.
#pragma once

#include <cstdint>
#include <map>

#include "base/index_set.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/table/server_table.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class SessionShutdowns {
 public:
  // The sessions are listed at this interval. A longer interval would delay the retries, and a shorter one would burden
  // HAProxy, because `show sess` prints every session.
  static constexpr Duration kListGap = 500ms;
  // A revoked server's sessions are shut down at this interval, because the server may still have been in rotation.
  static constexpr Duration kCutGap = 250ms;

  SessionShutdowns(const ServerTable& table, const SlotTable& slots, const Registry& registry)
      : table_(table), slots_(slots), registry_(registry), waiting_(table.capacity()), due_(table.capacity()) {}

  /// Schedules the shutdown for the task's server. Only older HAProxy versions retry the aborted requests, so this
  /// returns false if no process of this HAProxy runs such a version.
  bool request(const TaskRecord& task, haproxy::RuntimeSession& session);
  /// Shuts the sessions of the server down repeatedly, until no process has one.
  void cut_off(std::uint32_t row) { cut_[row] = table_[row].token; }
  /// Returns when add_commands() next has work to do.
  [[nodiscard]] Instant next_deadline() const;
  /// Queues the commands for the requested servers that are still unresponsive and out of rotation. Returns true if it
  /// queued any.
  bool add_commands(Instant now, haproxy::RuntimeSession& session);
  void on_sessions(std::string_view reply);

 private:
  [[nodiscard]] bool is_silent_and_out(std::uint32_t row) const;
  bool add_shutdown(std::uint32_t row, haproxy::RuntimeSession& session) const;
  bool add_cuts(Instant now, haproxy::RuntimeSession& session);

  const ServerTable& table_;
  const SlotTable& slots_;
  const Registry& registry_;
  IndexSet waiting_;  // Holds the servers to which HAProxy may still be connecting.
  IndexSet due_;
  Instant list_at_{};
  std::map<std::uint32_t, std::uint64_t> cut_;  // Maps the row of each server that is being cut off to its token.
  Instant cut_at_{};
};

}  // namespace shoal::sidecar
