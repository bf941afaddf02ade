// What can be said of one HAProxy and of a task's server there. It sends HAProxy nothing.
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
  /// `number` is the HAProxy's place among the sockets.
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

  /// The session has come up or gone down, so the table has to be read again.
  void on_session_changed(Reporter& report);
  void on_table_read(Reporter& report);
  /// Reports it when HAProxy has been away for long enough to count as gone, or is back.
  void on_time_passed(Reporter& report);

  /// The table has been read since the session came up.
  [[nodiscard]] bool has_read() const { return has_read_; }
  [[nodiscard]] Visibility visibility() const;
  /// The task's server; null if the table has none.
  [[nodiscard]] const Server* find(const TaskRecord& task) const;
  /// False only if it is certain that this HAProxy will not take the task's server.
  [[nodiscard]] bool may_take(const TaskRecord& task) const;
  /// Why it takes no task into a backend that the settings name; empty = nothing is known to be wrong.
  [[nodiscard]] announce::ReasonText configured_fault() const;
  /// Adds what this HAProxy has of the server `name`, which is of the task's present start or of another.
  void add_to_status(announce::Standing& status, const TaskRecord& task, std::string_view name, bool is_current) const;
  /// Returns true if another of shoal's servers takes the requests of the task's backend, or stands by to do so.
  [[nodiscard]] bool has_other_server(const TaskRecord& task) const;
  /// Sets the first reason here that keeps the task's server from its goal. REQUIRES: the session is up.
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
