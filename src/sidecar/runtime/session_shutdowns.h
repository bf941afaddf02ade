// `shutdown sessions server` for the servers of silent hosts (silent_hosts.h), in one HAProxy and its old processes.
//
// It would also end the requests that are still connecting, and HAProxy does not repeat those. So the sessions are
// listed first, and a server waits until its last connect has timed out. Being out of rotation, it gets no new one.
#pragma once

#include "base/index_set.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/table/server_table.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class SessionShutdowns {
 public:
  static constexpr Duration kListGap = 500ms;

  SessionShutdowns(const ServerTable& table, const SlotTable& slots, const Registry& registry)
      : table_(table), slots_(slots), registry_(registry), waiting_(table.capacity()), due_(table.capacity()) {}

  /// False if no process of this HAProxy would retry the requests.
  bool request(const TaskRecord& task, haproxy::RuntimeSession& session);
  /// When `add_commands` has something to add.
  [[nodiscard]] Instant next_deadline() const;
  /// For those that are still silent and out of rotation. True if it added a command to the batch.
  bool add_commands(Instant now, haproxy::RuntimeSession& session);
  void on_sessions(std::string_view reply);

 private:
  [[nodiscard]] bool is_silent_and_out(std::uint32_t row) const;

  const ServerTable& table_;
  const SlotTable& slots_;
  const Registry& registry_;
  IndexSet waiting_;  // Rows that may have a connect under way.
  IndexSet due_;
  Instant list_at_{};
};

}  // namespace shoal::sidecar
