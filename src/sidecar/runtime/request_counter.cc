#include "sidecar/runtime/request_counter.h"

#include <algorithm>
#include <utility>

namespace shoal::sidecar {
namespace {

// These are the base polling intervals. The shorter applies when the sidecar must react quickly to the counters, for
// example to take a failing server out of rotation (haproxy.eject). In test/bench, at 40 requests per second, 6 errors
// got through before such a server was out.
constexpr Duration kCountPause = 1s;
constexpr Duration kCountPauseToEject = 200ms;
// The polling interval grows with the number of `show stat` rows. A row costs HAProxy 10 µs and the sidecar 1 µs, so
// pausing for 5 ms per row limits polling to about 0.2% of a core, or 0.5% for failing backends. Each command costs as
// much as several rows.
constexpr Duration kPausePerRow = 5ms;
constexpr Duration kPausePerFailingRow = 2ms;
constexpr std::size_t kRowsPerCommand = 8;

}  // namespace

Duration RequestCounter::pause(std::size_t rows, Duration per_row) const {
  return std::max(is_alert_ || options_.eject.is_on_anywhere() ? kCountPauseToEject : kCountPause,
                  per_row * static_cast<int>(rows));
}

void RequestCounter::set_alert(Instant now, bool is_alert) {
  if (!std::exchange(is_alert_, is_alert) && is_alert) backends_poll_.not_before = traffic_poll_.not_before = now;
}

void RequestCounter::on_info(const haproxy::Info& info) {
  // New streams alone do not prove that there are clients, because connections to runtime sockets count as streams too.
  const bool has_new_streams = std::exchange(streams_, info.streams) != info.streams;
  const bool has_clients = info.connections.value_or(0) > 0 || info.connection_rate > 0;
  may_have_traffic_ = may_have_traffic_ || has_new_streams;
  if (has_new_streams && has_clients) backends_poll_.is_needed = true;
}

Instant RequestCounter::next_deadline() const {
  if (is_wanted_) return {};
  return std::min({backends_poll_.due_at(), traffic_poll_.due_at(), failures_poll_.due_at()});
}

bool RequestCounter::add_queries(Instant now, bool reads_table, const BackendCatalog& backends,
                                 haproxy::RuntimeSession& session) {
  awaited_ = 0;  // Replies to the previous batch may have been lost with the connection.
  if (!has_counts() || table_.used() == 0) {
    if (std::exchange(is_wanted_, false)) counted_at_ = now;
    backends_poll_ = traffic_poll_ = failures_poll_ = {};
    return false;
  }
  const bool asks_backends = now >= backends_poll_.due_at() || (reads_table && may_have_traffic_);
  if (asks_backends) {
    may_have_traffic_ = !session.add({haproxy::CommandKind::kShowBackendCounts});
    backends_poll_ = {false, now + pause(backends.all().size(), kPausePerRow)};
  }
  return query_servers(now, backends, session) || asks_backends;
}

bool RequestCounter::query_servers(Instant now, const BackendCatalog& backends, haproxy::RuntimeSession& session) {
  const bool asks_all = std::exchange(is_wanted_, false);
  const bool asks_traffic = now >= traffic_poll_.due_at();
  const bool asks_failures = now >= failures_poll_.due_at();
  if (!asks_all && !asks_traffic && !asks_failures) return false;
  haproxy::Command command;
  command.kind = haproxy::CommandKind::kShowCounts;
  std::size_t rows = 0, failing_rows = 0;
  for (const PoolFact& fact : backends.all()) {
    const std::uint32_t number = table_.backend_number(fact.name.view());
    Backend& backend = backends_[number];
    const bool is_due = asks_all || (asks_traffic && backend.has_traffic) || (asks_failures && backend.has_failures);
    command.backend_id = fact.id;
    if (!is_due || number == ServerTable::kBackendsMax || !session.add(command)) continue;
    rows += backend.rows + kRowsPerCommand;
    if (backend.has_failures) failing_rows += backend.rows + kRowsPerCommand;
    backend.has_traffic = backend.has_failures = false;
    awaited_ += asks_all ? 1 : 0;
  }
  if (asks_all && awaited_ == 0) counted_at_ = now;
  if (asks_traffic) traffic_poll_ = {false, now + pause(rows, kPausePerRow)};
  if (asks_failures) failures_poll_ = {false, now + pause(failing_rows, 2 * kPausePerFailingRow) / 2};
  return rows > 0;
}

void RequestCounter::on_backends(Instant now, std::string_view reply) {
  haproxy::CountReader reader(reply);
  for (haproxy::CountRow row; reader.next(row);) {
    const std::uint32_t number = table_.backend_number(row.backend);
    if (number == ServerTable::kBackendsMax) continue;
    Backend& backend = backends_[number];
    const haproxy::Totals& totals = row.totals;
    const std::uint64_t failures = totals.status_5xx + totals.refused + totals.broken + totals.server_aborts +
                                   totals.retries + totals.redispatches;
    const std::uint64_t activity = 2 * (totals.started + totals.heads() + totals.status_1xx + failures) - row.in_flight;
    backend.queued = row.queued;
    may_have_traffic_ = may_have_traffic_ || row.in_flight > 0;
    if (std::exchange(backend.activity, activity) != activity) {
      backend.has_traffic = traffic_poll_.is_needed = backends_poll_.is_needed = true;
    }
    if (std::exchange(backend.failures, failures) != failures && options_.eject.is_on(row.backend)) {
      backend.has_failures = failures_poll_.is_needed = true;
    }
  }
  // Poll less often if none of shoal's backends has traffic. HAProxy's clients may all be using other backends.
  if (!backends_poll_.is_needed && !traffic_poll_.is_needed) {
    backends_poll_.not_before = std::max(backends_poll_.not_before, now + kCountPause / 2);
  }
}

RequestCounter::Reading RequestCounter::on_servers(Instant now, std::string_view reply) {
  if (awaited_ > 0 && --awaited_ == 0) counted_at_ = now;
  rows_.clear();
  haproxy::CountReader reader(reply);
  haproxy::CountRow counts;
  std::uint32_t shown = 0;
  for (; reader.next(counts) && !rows_.full(); ++shown) {
    const std::uint32_t row = table_.find_shown(counts.backend, counts.server, slots_, options_.registry.server_prefix);
    if (row == ServerTable::kNone || !table_[row].observed().present || table_.stats_of(table_[row]) == nullptr)
      continue;
    rows_.push_back(row);
    ServerTraffic& traffic = table_[row].stats->traffic;
    traffic.on_counters(now, counts);
    Backend& backend = backends_[table_[row].backend_number];
    backend.totals.requests += traffic.last().requests;
    backend.totals.errors += traffic.last().errors;
    backend.totals.retries += traffic.last().retries;
    // Keep polling a server that may be hung, because a hang changes none of the backend's counters.
    if (traffic.waiting_since() != kNever) backend.has_traffic = traffic_poll_.is_needed = true;
    // Poll faster while a server is failing or building a queue. The count of failures decays, so a single failure
    // keeps it above 0.7 for about a third of a second.
    if ((traffic.latest().failures > 0.7 && options_.eject.is_on(counts.backend)) ||
        (traffic.has_backlog() && traffic.last().started > 0 && options_.eject.is_on_for_slow(counts.backend))) {
      backend.has_failures = failures_poll_.is_needed = true;
    }
  }
  Backend& backend = backends_[table_.backend_number(counts.backend)];
  backend.rows = shown;
  return {rows_.view(), backend.queued};
}

}  // namespace shoal::sidecar
