// Servers that are not shoal's (another name prefix) and have the address of an announced task: what the Go prototype
// or an operator put into HAProxy. They get requests for that worker beside shoal's own server, and go on getting them
// when it has ended.
//
//   not named by haproxy.adopt          said once, and left alone
//   named, and shoal's serves there     out of rotation, drained, deleted, as one of shoal's own that is superfluous
//   named, and its task departs         likewise
//   named, and cannot be deleted        the configuration refers to it: kept in maintenance, said once
//
// After a reload of HAProxy a server of the configuration is back, and goes the same way again once shoal's serves.
#pragma once

#include <cstdint>
#include <span>

#include "announce/messages.h"
#include "base/time.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// A foreign server in rotation that shoal may not touch.
struct Stranger {
  haproxy::BackendName pool;
  haproxy::ServerName server;
  announce::NodeName node;  // Whose address it has.
  bool is_listed = true;    // In the table that is being read.
};

/// Of one HAProxy.
class Adoption {
 public:
  Adoption(const GoalInputs& inputs, ServerTable& table)
      : options_(inputs.options), registry_(inputs.registry), table_(table) {}

  // Reading HAProxy's table.
  void begin_table() { has_adopted_ = false; }
  /// For a server without shoal's prefix. Returns its row if it is adopted, else ServerTable::kNone.
  [[nodiscard]] std::uint32_t on_row(const haproxy::ServerRow& row, Reporter& report);
  void end_table();
  [[nodiscard]] std::span<const Stranger> strangers() const { return strangers_.view(); }

  /// Decides whether the adopted server stays or goes; with each planning pass.
  void update(Instant now, Server& server, Reporter& report) const;
  /// HAProxy may send the task requests through adopted servers too, so these count for its drain.
  void add_to_status(const TaskRecord& task, announce::Standing& status) const;

 private:
  void note_stranger(const Stranger& seen, const TaskRecord& task, Reporter& report);
  [[nodiscard]] bool is_replaced(Instant now, const Server& server, const TaskRecord& task) const;

  const Options& options_;
  const Registry& registry_;
  ServerTable& table_;
  FixedVector<Stranger> strangers_{64};  // More are not reported.
  bool has_adopted_ = false;             // In the last table.
};

}  // namespace shoal::sidecar
