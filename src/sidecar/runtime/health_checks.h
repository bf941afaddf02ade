// HAProxy's own health checks of shoal's servers: when they may start (crashes.h), whether a server has to pass one
// before its first request, how often their result is polled, and why one fails.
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

  /// The table has been read. The result of a check shows whether it does more than connect.
  void on_table();
  /// No request before its check has passed: by `verify = "check"`, or as that tests more than the sidecar's connect.
  [[nodiscard]] bool checks_first(const Server& server) const;
  /// Its check is a bare connect to its own port, every few seconds: the worker is used to those.
  [[nodiscard]] bool only_connects(const Server& server) const;
  /// Whether the check may start as soon as the server is enabled.
  [[nodiscard]] bool may_start(const Server& server) const;
  void on_step(Server& server, Step step);
  /// A command of a step has joined the batch.
  void on_command(Instant now, Server& server, const haproxy::Command& command);
  static void on_process_replaced(Server& server);
  /// After a crash checks are withheld, and started here one backend after the other. True if it added a command.
  [[nodiscard]] bool start_withheld(Instant now, haproxy::RuntimeSession& session);

  /// Only HAProxy's table shows that a server has passed its check. While one waits for that, this is when to read the
  /// table again, later each time; else kNever.
  [[nodiscard]] Instant next_poll(Instant now);
  /// The `show stat` row of a server that its check keeps out.
  void on_failing_row(Server& server, std::string_view reply, Reporter& report) const;

 private:
  const Options& options_;
  const BackendCatalog& backends_;
  ServerTable& table_;
  Crashes& crashes_;
  PlanSchedule& schedule_;
  DoublingWait poll_;  // Up to the reconcile interval, which may change.
  ZeroedArray<bool> shows_application_check_{ServerTable::kBackendsMax + 1};  // By backend number.
};

}  // namespace shoal::sidecar
