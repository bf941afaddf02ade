// BackendMeter counts the traffic of each backend of one HAProxy, for the verdicts, the metrics and CloudWatch.
//
// It reads the backend rows of `show stat`, whereas RequestCounter reads the server rows. A backend row counts a
// retried request only once, keeps the requests of deleted servers, and includes the 503s that HAProxy sends when there
// is no server. In a proxy, a stick table adds the requests that have failed before they reached their backend.
//
// Each HAProxy process has its own counters, so after a reload the old process is read until it exits. The old process
// may forward requests to the new process. Both count such a request, so it is subtracted from the old process's total.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/policy/ledger.h"
#include "sidecar/policy/options.h"
#include "sidecar/runtime/client_traffic.h"
#include "sidecar/table/server_table.h"

namespace shoal::sidecar {

/// Holds the traffic of one backend during one reporting period.
struct BackendTraffic {
  std::int64_t requests = 0;  // In TCP mode, this counts connections.
  std::int64_t errors = 0;
  double requests_per_task = 0;  // Each request adds 1/n, where n tasks were serving when it arrived.
  std::uint64_t responses = 0;
  std::uint64_t response_ms = 0;  // This is the total response time of all `responses`.
  std::uint32_t tasks = 0;        // Counts the tasks that were serving at the end of the period.
};
using TrafficByBackend = std::map<std::string, BackendTraffic, std::less<>>;

class BackendMeter {
 public:
  /// The meter sends no queries unless `options.meters_backends` is set. `is_master` is true if the session uses
  /// HAProxy's master CLI.
  BackendMeter(const Options& options, const ServerTable& table, haproxy::RuntimeSession& session, bool is_master,
               Instant now)
      : options_(options), table_(table), session_(session), is_master_(is_master), started_at_(now) {}

  /// Call this for every event of the session.
  void on_event(Instant now, const haproxy::SessionEvent& event);
  /// Adds `show stat` to the session's next batch of commands, if a reading is due. `reads_table` is true if the batch
  /// will be sent anyway to read the server table.
  void add_query(Instant now, bool reads_table);
  /// Returns kNever while HAProxy has no clients, unless CloudWatch needs a reading for each period.
  [[nodiscard]] Instant next_deadline() const;

  /// Returns null if the backend has not been read.
  [[nodiscard]] const ClientTraffic* clients_of(std::string_view backend) const;
  template <typename Visit>
  void each_clients(Visit&& visit) const {
    for (const auto& [name, backend] : backends_) visit(backend.clients);
  }
  /// Returns the number of servers in rotation, including static ones but no backups, if the backend has been read.
  [[nodiscard]] std::optional<std::uint32_t> servers_of(std::string_view backend) const;

  /// Returns since when HAProxy has not answered, or kNever.
  [[nodiscard]] Instant down_since() const { return down_since_; }

  /// Schedules an immediate reading of all HAProxy processes.
  void read_now(Instant now);
  /// Returns true if every reachable process has replied since the last read_now().
  [[nodiscard]] bool is_up_to_date() const;
  /// Adds the traffic since the last call to `out`, which may already hold the traffic of other HAProxies. Adds nothing
  /// if HAProxy has not replied since the last call or within the last few seconds, because zeros would make its
  /// backends look idle.
  void take(Instant now, TrafficByBackend& out);

 private:
  /// Holds one backend's counters in one process, as of the last reading.
  struct Counters {
    std::uint64_t started = 0;
    std::int64_t requests = 0;
    std::int64_t errors = 0;
    ClientTraffic::Responses responses;
    std::uint32_t early_failures = 0;  // This is the backend's entry in haproxy::kFailureTable.
    Ledger ledger;
  };
  struct Process {
    std::map<std::string, Counters, std::less<>> backends;
    bool counts_from_zero = false;  // If this is false, the next reading only sets the baseline.
    bool was_read = false;
    bool is_awaited = false;
    std::uint32_t streams = 0;  // This is the process's total request count (CumReq in `show info`).
  };
  struct Backend {
    BackendTraffic traffic;
    ClientTraffic clients;
    std::uint32_t servers = 0;  // Counts the servers in rotation at the last reading, including static servers.
    bool is_published = false;
    bool was_read = false;  // True if the backend's counters have been read since the last take().
  };

  void on_up(Instant now, bool is_replaced);
  void read(Instant now, Process& process, std::string_view reply);
  void read_early_failures(Instant now, std::string_view reply);
  void forget_removed_backends();
  void count_servers(const haproxy::CountRow& row, Backend& backend) const;
  [[nodiscard]] bool is_for_tasks(const haproxy::CountRow& row) const;
  [[nodiscard]] Duration pause(Duration least) const;

  const Options& options_;
  const ServerTable& table_;
  haproxy::RuntimeSession& session_;
  bool is_master_;
  Instant started_at_;
  Instant answered_at_{};
  Instant down_since_ = kNever;
  Instant read_at_{};
  bool had_clients_ = false;  // True if HAProxy had connections at the last reading.
  Process current_;
  std::array<Process, haproxy::kOldMax> old_;
  std::map<std::string, Backend, std::less<>> backends_;
};

}  // namespace shoal::sidecar
