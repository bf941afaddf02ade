// Reads HAProxy's request counters, as seldom as the traffic allows:
//
//   `show info`, which the session asks anyway   shows that HAProxy has clients
//   the backends' rows                           show which of them have traffic, and which have failures
//   the servers' rows of those backends          go to each ServerTraffic
//
// A HAProxy without traffic is asked nothing. The pauses grow with the number of rows, so that the cost has a bound.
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

/// Of shoal's servers in one backend, since the sidecar started.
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

  /// Somebody wants to see all servers' counters.
  void set_wanted(bool is_wanted) { is_wanted_ = is_wanted; }
  /// The counters are read as often as for ejection.
  void set_alert(Instant now, bool is_alert);
  /// What `show info` has said last.
  void on_info(const haproxy::Info& info);
  /// Adds the queries that are due. True if there are any. `reads_table`: the batch is sent anyway.
  [[nodiscard]] bool add_queries(Instant now, bool reads_table, const BackendCatalog& backends,
                                 haproxy::RuntimeSession& session);
  void on_backends(Instant now, std::string_view reply);
  struct Reading {
    std::span<const std::uint32_t> rows;  // Valid until the next one.
    std::uint64_t queued = 0;             // In the backend's own queue.
  };
  /// The reply for one backend's servers.
  Reading on_servers(Instant now, std::string_view reply);
  /// kNever while there is no traffic.
  [[nodiscard]] Instant next_deadline() const;

  /// When HAProxy last replied for all servers, or there was nothing to ask; kNever = not yet.
  [[nodiscard]] Instant counted_at() const { return counted_at_; }
  /// False if there are too many servers.
  [[nodiscard]] bool has_counts() const { return table_.used() <= kServersMax; }
  [[nodiscard]] const BackendTotals& totals(std::uint32_t backend_number) const {
    return backends_[backend_number].totals;
  }

 private:
  struct Backend {
    BackendTotals totals;
    std::uint64_t activity;  // Sums of its own row's counters, to see that they change.
    std::uint64_t failures;
    std::uint64_t queued;
    std::uint32_t rows;  // In its last reply, with free slots and others' servers.
    bool has_traffic;    // Since its servers were last asked for.
    bool has_failures;
  };
  /// One kind of query.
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
  std::uint32_t streams_ = 0;      // Of `show info`.
  bool may_have_traffic_ = false;  // Too little to be sure of, or requests that began long ago.
  bool is_wanted_ = false;
  bool is_alert_ = false;
  std::uint32_t awaited_ = 0;  // Replies until all servers have been counted.
  Instant counted_at_ = kNever;
};

}  // namespace shoal::sidecar
