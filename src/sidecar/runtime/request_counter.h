// RequestCounter reads HAProxy's request counters as rarely as the traffic allows. It works in three stages:
//
//   1. `show info`, which the session polls anyway, shows whether HAProxy has clients.
//   2. If it does, the backend rows of `show stat` show which backends have traffic or failures.
//   3. The server rows of only those backends are read, and passed to each server's ServerTraffic.
//
// An idle HAProxy thus gets no extra queries. The polling intervals grow with the number of rows, to bound the cost.
#pragma once

#include <span>
#include <string_view>

#include "base/containers.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/table/backend_catalog.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/slots.h"

namespace shoal::sidecar {

/// Holds the totals for shoal's servers in one backend since the sidecar started.
struct BackendTotals {
  std::uint64_t requests;
  std::uint64_t errors;
  std::uint64_t retries;
};

class RequestCounter {
 public:
  static constexpr std::size_t kServersMax = ServerTable::kCountedMax;

  RequestCounter(const Options& options, ServerTable& table, const SlotTable& slots)
      : options_(options), table_(table), slots_(slots), rows_(table.capacity()) {}

  /// Requests one reading of all servers' counters, whether or not they have traffic.
  void set_wanted(bool is_wanted) { is_wanted_ = is_wanted; }
  /// While `is_alert` is true, the counters are polled more often, for example to follow a server's warm-up.
  void set_alert(Instant now, bool is_alert);
  /// Call this with the latest result of `show info`.
  void on_info(const haproxy::Info& info);
  /// Adds the queries that are due to the session's batch, and returns true if there are any. `reads_table` is true if
  /// the batch will be sent anyway to read the server table, which makes an extra query cheap.
  [[nodiscard]] bool add_queries(Instant now, bool reads_table, const BackendCatalog& backends,
                                 haproxy::RuntimeSession& session);
  void on_backends(Instant now, std::string_view reply);
  struct Reading {
    std::span<const std::uint32_t> rows;  // The span is valid until the next call of on_servers().
    std::uint64_t queued = 0;             // Counts the requests in the backend's own queue.
  };
  /// Handles the `show stat` reply for one backend's servers.
  Reading on_servers(Instant now, std::string_view reply);
  /// Returns kNever while there is no traffic.
  [[nodiscard]] Instant next_deadline() const;

  /// Returns when the last reading requested by set_wanted() was completed, or kNever.
  [[nodiscard]] Instant counted_at() const { return counted_at_; }
  /// Returns false if counting is off because there are too many servers.
  [[nodiscard]] bool has_counts() const { return table_.used() <= kServersMax; }
  [[nodiscard]] const BackendTotals& totals(std::uint32_t backend_number) const {
    return backends_[backend_number].totals;
  }

 private:
  struct Backend {
    BackendTotals totals;
    // `activity` and `failures` are sums of the backend's counters, used only to detect changes.
    std::uint64_t activity;
    std::uint64_t failures;
    std::uint64_t queued;
    std::uint32_t rows;  // Counts the rows of the last reply, including servers that have no task.
    bool has_traffic;    // True if the backend has had traffic since its servers were last queried.
    bool has_failures;
  };
  /// Holds the schedule for one kind of query.
  struct Poll {
    bool is_needed = false;
    Instant not_before{};
    [[nodiscard]] Instant due_at() const { return is_needed ? not_before : kNever; }
  };

  [[nodiscard]] Duration pause(std::size_t rows, Duration per_row) const;
  [[nodiscard]] bool query_servers(Instant now, const BackendCatalog& backends, haproxy::RuntimeSession& session);

  const Options& options_;
  ServerTable& table_;
  const SlotTable& slots_;
  ZeroedArray<Backend> backends_{ServerTable::kBackendsMax + 1};
  FixedVector<std::uint32_t> rows_;
  Poll backends_poll_;
  Poll traffic_poll_;
  Poll failures_poll_;
  std::uint32_t streams_ = 0;  // This is HAProxy's total request count (CumReq) from the last `show info`.
  // True if there is a weak sign of traffic: requests were still in flight at the last reading, or CumReq has risen.
  // CumReq is no proof, because it also counts connections to runtime sockets.
  bool may_have_traffic_ = false;
  bool is_wanted_ = false;
  bool is_alert_ = false;
  std::uint32_t awaited_ = 0;  // Counts the outstanding replies of the reading requested by set_wanted().
  Instant counted_at_ = kNever;
};

}  // namespace shoal::sidecar
