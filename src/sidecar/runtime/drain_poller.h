// DrainPoller polls the request counts of servers that have left rotation, until each has no request in flight.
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

  /// Starts watching a server that is in maintenance or is being put there.
  void watch(std::uint32_t row) { draining_.insert(row); }
  void poll_soon(Instant now) { poll_at_ = now; }
  /// Call this after the server's state has been read from HAProxy.
  void on_observed(Instant now, std::uint32_t row, bool was_in_maintenance);
  /// Starts timing the server's drain, for the metrics.
  void on_left_rotation(Instant now, Server& server);
  /// Cancels the timing of the server's drain.
  static void on_entered_rotation(Server& server) { server.drain.out_since_ = kNever; }
  static void on_deleted(Server& server) { server.drain.in_flight_ = 0; }
  /// Copies the drain state of `previous` to the server in `row`, which is taking over its `server-template` slot.
  void inherit(std::uint32_t row, const Server& previous);

  /// Adds a query for each server that this batch takes out of rotation or, with `polls_all`, for every draining
  /// server. Adds at most Batch::kDrainPollsMax queries, and returns true if it added any.
  [[nodiscard]] bool add_polls(Instant now, bool polls_all, Batch& batch);
  /// Handles the reply to a poll. Returns true if the server has just finished draining.
  [[nodiscard]] bool on_count(Instant now, Server& server, std::uint64_t in_flight, Reporter& report);

  /// Returns when all draining servers should be polled again.
  [[nodiscard]] Instant next_deadline() const { return std::max(poll_at_, paused_until_); }

 private:
  [[nodiscard]] static bool stays_out(const Server& server);

  ServerTable& table_;
  IndexSet draining_;
  std::size_t cursor_ = 0;  // Polling resumes at this index of `draining_` after a batch ran out of room.
  // The polling interval doubles after each poll, and is reset when a server starts or finishes draining.
  DoublingWait interval_;
  Instant poll_at_ = kNever;
  Instant paused_until_{};
};

}  // namespace shoal::sidecar
