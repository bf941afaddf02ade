// Polls the request counts of servers that are out of rotation, until each is seen without a request.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/backoff.h"
#include "base/index_set.h"
#include "base/time.h"
#include "sidecar/runtime/batch.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

class DrainPoller {
 public:
  DrainPoller(const GoalInputs& inputs, ServerTable& table)
      : table_(table),
        draining_(table.capacity()),
        interval_(inputs.options.drain_poll_min, inputs.options.drain_poll_max) {}

  /// The server is in maintenance, or on its way there.
  void watch(std::uint32_t row) { draining_.insert(row); }
  void poll_soon(Instant now) { poll_at_ = now; }
  /// HAProxy's row of the server has been read.
  void on_observed(Instant now, std::uint32_t row, bool was_in_maintenance);
  /// The time of a drain is measured from this ...
  void on_left_rotation(Instant now, Server& server);
  /// ... unless this comes first.
  static void on_entered_rotation(Server& server) { server.drain.out_since_ = kNever; }
  static void on_deleted(Server& server) { server.drain.in_flight_ = 0; }
  /// The row takes over the slot of `previous`.
  void inherit(std::uint32_t row, const Server& previous);

  /// Polls the servers that this batch takes out, and with `polls_all` all others. True if it added a query.
  [[nodiscard]] bool add_polls(Instant now, bool polls_all, Batch& batch);
  /// The reply to a poll. True if the server has just been drained.
  [[nodiscard]] bool on_count(Instant now, Server& server, std::uint64_t in_flight, Reporter& report);

  /// When all are to be polled again.
  [[nodiscard]] Instant next_deadline() const { return std::max(poll_at_, paused_until_); }

 private:
  [[nodiscard]] static bool stays_out(const Server& server);

  ServerTable& table_;
  IndexSet draining_;
  std::size_t cursor_ = 0;  // In `draining_`: where the last full batch ended.
  DoublingWait interval_;   // Doubles while nothing happens.
  Instant poll_at_ = kNever;
  Instant paused_until_{};
};

}  // namespace shoal::sidecar
