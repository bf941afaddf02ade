// QueueDrains keeps the last servers of a backend in rotation until they have taken the requests that were queued when
// they began to leave. HAProxy gives queued requests only to a server in rotation, and responds with 503 if there is
// none.
//
// When the last server is about to leave gracefully, the queued requests are counted. The server leaves once that many
// more requests have started, the queues are empty, or a minute has passed. It leaves at once if another server can
// take the queue, or if connections to it fail.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/runtime/table_reader.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

class QueueDrains {
 public:
  QueueDrains(const GoalInputs& inputs, const ServerTable& table, const BackendCatalog& backends,
              const TableReader& reader, PlanSchedule& schedule)
      : inputs_(inputs), table_(table), backends_(backends), reader_(reader), schedule_(schedule) {}

  /// Returns true if `step` would take the server out of rotation and must wait for the queue. The server is
  /// rescheduled when the wait ends.
  [[nodiscard]] bool delays(Instant now, const Server& server, Step step);
  /// Forgets the finished drains. Call this after commands have been planned for all servers that were due.
  void end_pass();
  void add_polls(Instant now, haproxy::RuntimeSession& session);
  void on_reply(Instant now, std::uint32_t backend, std::string_view reply, Reporter& report);
  /// Call this after a reload. The old HAProxy process works off its queues without our help.
  void on_replaced() { drains_.clear(); }
  [[nodiscard]] Instant next_deadline() const;

  /// Returns the backend's queued and in-flight requests if the server is being kept in rotation for them, and
  /// otherwise 0.
  [[nodiscard]] std::uint64_t requests_left(const Server& server) const;

 private:
  struct Drain {
    std::uint32_t backend = 0;
    Instant poll_at;  // kNever means that the drain has finished.
    Instant ends_at;
    std::uint64_t requests = 0;  // Counts the queued and in-flight requests at the last poll, or is 0 before the first.
    std::uint64_t started_goal = 0;
    std::uint64_t failures = 0;  // This is the count of failed connections and retries at the first poll.
  };

  [[nodiscard]] bool leaves_gracefully(const Server& server) const;
  [[nodiscard]] bool has_staying_server(std::uint32_t backend) const;

  GoalInputs inputs_;
  const ServerTable& table_;
  const BackendCatalog& backends_;
  const TableReader& reader_;
  PlanSchedule& schedule_;
  FixedVector<Drain> drains_{ServerTable::kBackendsMax + 1};
};

}  // namespace shoal::sidecar
