// Applies the rules of foreign.h to one HAProxy. A foreign server that haproxy.adopt names gets a row in the server
// table, and leaves by the same steps as shoal's own.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "announce/messages.h"
#include "base/time.h"
#include "sidecar/policy/foreign.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

class Adoption {
 public:
  /// `strangers` gets the foreign servers that may not be adopted.
  Adoption(const GoalInputs& inputs, ServerTable& table, Strangers& strangers)
      : options_(inputs.options), registry_(inputs.registry), table_(table), strangers_(strangers) {}

  // Reading HAProxy's table.
  void begin_table(const Reporter& report);
  /// For a server without shoal's prefix. Returns its row if it is adopted, else ServerTable::kNone.
  [[nodiscard]] std::uint32_t on_row(const haproxy::ServerRow& row, Reporter& report);
  void end_table(const Reporter& report) { strangers_.end_table(report.instance()); }

  /// Decides whether the adopted server stays or goes; with each planning pass.
  void update(Instant now, Server& server, Reporter& report) const;
  /// HAProxy may send the task requests through adopted servers too, so these count for its drain.
  void add_to_status(const TaskRecord& task, announce::Standing& status) const;

 private:
  void report_stranger(const haproxy::BackendName& backend, const haproxy::ServerName& name,
                       const haproxy::ServerRow& row, const TaskRecord& task, Reporter& report);
  [[nodiscard]] bool is_replaced(Instant now, const Server& server, const TaskRecord& task) const;

  const Options& options_;
  const Registry& registry_;
  ServerTable& table_;
  Strangers& strangers_;
  bool has_adopted_ = false;  // In the last table.
};

}  // namespace shoal::sidecar
