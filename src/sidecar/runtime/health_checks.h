// HealthChecks manages HAProxy's own health checks of shoal's servers. It postpones checks that may have crashed
// HAProxy (crashes.h), and decides whether a server must pass its check before getting requests. It also polls the
// results, and records why a check fails.
#pragma once

#include <string_view>

#include "base/backoff.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/policy/options.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/crashes.h"
#include "sidecar/table/plan_schedule.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"

namespace shoal::sidecar {

class HealthChecks {
 public:
  HealthChecks(const Options& options, const BackendCatalog& backends, ServerTable& table, Crashes& crashes,
               PlanSchedule& schedule)
      : options_(options),
        backends_(backends),
        table_(table),
        crashes_(crashes),
        schedule_(schedule),
        poll_(options.check_poll_min, 24h) {}

  /// Call this after the server table has been read. It infers from the results which backends have application-level
  /// checks.
  void on_table();
  /// Returns true if the server must pass its check before it gets requests. That applies with `verify = "check"`, or
  /// if the check tests more than shoal's own probe, a TCP connect, does.
  [[nodiscard]] bool checks_first(const Server& server) const;
  /// Returns true if HAProxy's check is a plain, frequent TCP connect to the server's own port. The server then
  /// evidently tolerates connections without a request, so shoal may probe it too.
  [[nodiscard]] bool only_connects(const Server& server) const;
  /// Returns true if the check may start as soon as the server is enabled.
  [[nodiscard]] bool may_start(const Server& server) const;
  void on_step(Server& server, Step step);
  /// Call this for each command that is queued to change the server.
  void on_command(Instant now, Server& server, const haproxy::Command& command);
  static void on_process_replaced(Server& server);
  /// Starts the checks that were postponed after a crash of HAProxy, one backend at a time. Returns true if it queued a
  /// command.
  [[nodiscard]] bool start_withheld(Instant now, haproxy::RuntimeSession& session);

  /// Returns when to read the server table again to see whether an awaited check has passed, or kNever if no server is
  /// waiting for its check. The interval doubles with each call.
  [[nodiscard]] Instant next_poll(Instant now);
  /// Records why the server's check fails. `reply` is the server's `show stat` row.
  void on_failing_row(Server& server, std::string_view reply, Reporter& report) const;

 private:
  [[nodiscard]] bool checks_application(const Server& server) const;

  const Options& options_;
  const BackendCatalog& backends_;
  ServerTable& table_;
  Crashes& crashes_;
  PlanSchedule& schedule_;
  DoublingWait poll_;  // next_poll() caps this at the reconcile interval, which can change at run time.
  ZeroedArray<bool> shows_application_check_{ServerTable::kBackendsMax + 1};  // The index is the backend's number.
};

}  // namespace shoal::sidecar
