// Adoption handles "foreign" servers: servers that lack shoal's name prefix, but have the address of a `shoal task`
// process. An operator or shoal's Go prototype may have added them. They send requests to the same worker (the user's
// server process) as shoal's own server, and keep doing so after the worker has exited.
//
// A foreign server whose name does not match the setting haproxy.adopt is left alone, and logged once if it is enabled.
// A matching server is "adopted": it is drained and deleted as soon as shoal's own server for the task is in rotation
// or deliberately kept in reserve, or the task leaves. If HAProxy cannot delete it because the configuration refers to
// it, it stays in maintenance, which is logged once.
//
// A reload brings back the servers of haproxy.cfg, and they are adopted again in the same way.
#pragma once

#include <cstdint>
#include <span>

#include "announce/messages.h"
#include "base/time.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// Describes a foreign server that is in rotation and that haproxy.adopt does not match.
struct Stranger {
  haproxy::BackendName pool;
  haproxy::ServerName server;
  announce::NodeName node;  // Names the task whose address the server has.
  bool is_listed = true;    // True if the server has appeared in the server table that is currently being read.
};

/// Each HAProxy has its own Adoption.
class Adoption {
 public:
  Adoption(const GoalInputs& inputs, ServerTable& table)
      : options_(inputs.options), registry_(inputs.registry), table_(table) {}

  // Call begin_table(), on_row() and end_table() each time HAProxy's server table is read.
  void begin_table() { has_adopted_ = false; }
  /// Handles a server without shoal's prefix. Returns its index in the ServerTable if it is adopted, and otherwise
  /// ServerTable::kNone.
  [[nodiscard]] std::uint32_t on_row(const haproxy::ServerRow& row, Reporter& report);
  void end_table();
  [[nodiscard]] std::span<const Stranger> strangers() const { return strangers_.view(); }

  /// Decides whether an adopted server stays or is removed. Call this each time the sidecar plans commands for it.
  void update(Instant now, Server& server, Reporter& report) const;
  /// Includes the task's adopted servers in its drain status, because HAProxy may send it requests through them too.
  void add_to_status(const TaskRecord& task, announce::Standing& status) const;

 private:
  void note_stranger(const Stranger& seen, const TaskRecord& task, Reporter& report);
  [[nodiscard]] bool is_replaced(Instant now, const Server& server, const TaskRecord& task) const;

  const Options& options_;
  const Registry& registry_;
  ServerTable& table_;
  FixedVector<Stranger> strangers_{64};  // Servers beyond this capacity are not reported.
  bool has_adopted_ = false;             // True if the last server table contained an adopted server.
};

}  // namespace shoal::sidecar
