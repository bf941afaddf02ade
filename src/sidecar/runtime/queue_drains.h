// Keeps the last servers of a backend in rotation until they have taken the requests that were queued when they began
// to leave. HAProxy gives a backend's queue only to a server in rotation, and answers 503 if there is none.
//
//   the last one is to leave -> the queues are counted -> as many more have been started, or none is left -> it leaves
//
// It leaves at once when another server can take the queue, or when connections to it fail.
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

  /// Whether the server's step has to wait. It is planned again when that ends.
  [[nodiscard]] bool delays(Instant now, const Server& server, Step step);
  /// After each planning pass that has looked at all the servers that were due.
  void end_pass();
  void add_polls(Instant now, haproxy::RuntimeSession& session);
  void on_reply(Instant now, std::uint32_t backend, std::string_view reply, Reporter& report);
  /// An old process serves its queue by itself.
  void on_replaced() { drains_.clear(); }
  [[nodiscard]] Instant next_deadline() const;

  /// How many requests the server stays for, with those in flight; 0 if it does not stay.
  [[nodiscard]] std::uint64_t requests_left(const Server& server) const;

 private:
  struct Drain {
    std::uint32_t backend = 0;
    Instant poll_at;  // kNever = it is over.
    Instant ends_at;
    std::uint64_t requests = 0;  // 0 = not counted yet.
    std::uint64_t started_goal = 0;
    std::uint64_t failures = 0;  // At the first count.
  };

  [[nodiscard]] bool leaves_in_good_order(const Server& server) const;
  [[nodiscard]] bool has_staying_server(std::uint32_t backend) const;

  GoalInputs inputs_;
  const ServerTable& table_;
  const BackendCatalog& backends_;
  const TableReader& reader_;
  PlanSchedule& schedule_;
  FixedVector<Drain> drains_{ServerTable::kBackendsMax + 1};
};

}  // namespace shoal::sidecar
