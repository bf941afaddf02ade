// InstanceStatus reports the status of one HAProxy, and of the server that each task (a `shoal task` process, which
// runs the user's application) has in it. It never sends commands.
#pragma once

#include <cstddef>
#include <string_view>

#include "announce/messages.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/rotation/adoption.h"
#include "sidecar/runtime/old_processes.h"
#include "sidecar/runtime/queue_drains.h"
#include "sidecar/runtime/shared.h"
#include "sidecar/runtime/slot_allocator.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_status.h"
#include "sidecar/table/server_table.h"

namespace shoal::sidecar {

class InstanceStatus {
 public:
  /// `number` is the HAProxy's index in the list of sockets.
  InstanceStatus(const Shared& shared, std::size_t number, const haproxy::RuntimeSession& session,
                 const ServerTable& table, const BackendCatalog& backends, const SlotAllocator& slots,
                 const Adoption& adoption, const OldProcesses& old, const QueueDrains& queues)
      : shared_(shared),
        number_(number),
        session_(session),
        table_(table),
        backends_(backends),
        slots_(slots),
        adoption_(adoption),
        old_(old),
        queues_(queues) {}

  /// Call this when the connection to HAProxy comes up or goes down. It resets has_read().
  void on_session_changed(Reporter& report);
  void on_table_read(Reporter& report);
  /// Reports a status change when HAProxy has been unreachable for long enough to count as gone, and when it returns.
  void on_time_passed(Reporter& report);

  /// Returns true if HAProxy's server table has been read since the connection came up.
  [[nodiscard]] bool has_read() const { return has_read_; }
  [[nodiscard]] Visibility visibility() const;
  /// Returns the task's server, or null if it has none.
  [[nodiscard]] const Server* find(const TaskRecord& task) const;
  /// Returns false only if this HAProxy is certain to reject the task's server.
  [[nodiscard]] bool may_take(const TaskRecord& task) const;
  /// Returns true if the server is in a slot, and a further server of its backend would have to wait for one.
  [[nodiscard]] bool lacks_spare_slot(const Server& server) const;
  /// Returns why HAProxy cannot accept tasks in a backend that shoal's settings name, or "" if no problem is known.
  [[nodiscard]] announce::ReasonText configured_fault() const;
  /// Merges the state of the server `name` in this HAProxy into `status`. Each run of a task has its own server, and
  /// `is_current` is true if `name` belongs to the current run.
  void add_to_status(announce::Standing& status, const TaskRecord& task, std::string_view name, bool is_current) const;
  /// Returns true if the task's backend has another shoal-managed server that is in rotation or on standby, and is not
  /// leaving. In a backend of more than 256 servers, this is assumed.
  [[nodiscard]] bool has_other_server(const TaskRecord& task) const;
  /// Writes into `status` the first reason why the task's server is not in its desired state in this HAProxy.
  /// REQUIRES: the session is up.
  void explain(const TaskRecord& task, announce::Standing& status) const;

 private:
  void add_former_servers(announce::Standing& status, const TaskRecord& task) const;

  const Shared& shared_;
  const Options& options_ = shared_.options;
  const Registry& registry_ = shared_.registry;
  std::size_t number_;
  const haproxy::RuntimeSession& session_;
  const ServerTable& table_;
  const BackendCatalog& backends_;
  const SlotAllocator& slots_;
  const Adoption& adoption_;
  const OldProcesses& old_;
  const QueueDrains& queues_;

  bool has_read_ = false;
  bool was_gone_ = false;
};

}  // namespace shoal::sidecar
