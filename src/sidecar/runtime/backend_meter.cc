// Counts are lost if HAProxy crashes between two readings, or if an old process exits before a master's socket responds
// again after a reload.
#include "sidecar/runtime/backend_meter.h"

#include <algorithm>
#include <utility>

#include "haproxy/runtime/failure_table.h"

namespace shoal::sidecar {
namespace {

// The counters are read more often than they are published, because a crash of HAProxy loses everything that it counted
// since the last reading.
constexpr Duration kMeterPause = 1s;
// This shorter interval applies to processes that may exit, and lose their counters, before the next reading. Those are
// the old processes after a reload, and any process that we reach through the master CLI. In the latter case we have no
// connection to the process itself, so a reload can end it before we read it again. Only CloudWatch needs this
// precision, because an autoscaler acts on its sums.
constexpr Duration kShortMeterPause = 200ms;
// A period without a reading is still published if HAProxy replied within this time, which spans several readings.
// After a longer silence, zeros would make the backends look idle.
constexpr Duration kAnswerIsRecentFor = 5s;
// The interval grows with the number of backends. One row of `show stat` was measured to cost HAProxy about 10 µs, so
// the readings take at most 0.2% of a core.
constexpr Duration kMeterPausePerRow = 5ms;
// If HAProxy could not be read for longer than this, the requests of that gap are not published, because they would
// look like a burst of load.
constexpr Duration kCatchUpMost = 1min;
// An old process forwards requests to the new process through a special "hand-over" server in each backend. With more
// backends than this, we skip the rows of those servers, because the reply might get too long.
constexpr std::size_t kHandOverRowsMax = 3000;
// has_inherited_counters() tolerates this many requests arriving between `show info` and `show stat`.
constexpr std::uint64_t kStreamsSlack = 1000;

template <typename Map>
auto& entry_of(Map& map, std::string_view name) {
  const auto found = map.find(name);
  return found != map.end() ? found->second : map[std::string(name)];
}

std::int64_t errors_in(const haproxy::CountRow& row) {
  // `totals.status_5xx` includes `status_other`, which counts requests whose client left before the response. Subtract
  // them, because they are not the backend's fault.
  const haproxy::Totals& totals = row.totals;
  return static_cast<std::int64_t>(row.is_http ? totals.status_5xx - row.status_other : totals.refused + totals.broken);
}

/// Returns the responses that the row has beyond `counted`, and adds them to that.
ClientTraffic::Responses new_responses(const haproxy::CountRow& row, ClientTraffic::Responses& counted) {
  const haproxy::Totals& totals = row.totals;
  const auto rise = [](std::uint64_t& sum, std::uint64_t to) { return to > sum ? to - std::exchange(sum, to) : 0; };
  if (!row.is_http) {
    const std::uint64_t others = row.in_flight + totals.refused + totals.broken;
    return {rise(counted.all, totals.started - std::min(totals.started, others))};
  }
  // HAProxy may count the end of each tunnel, such as a WebSocket, as a response that broke off.
  const std::uint64_t broken_off = totals.server_aborts - std::min(totals.server_aborts, totals.status_1xx);
  return {rise(counted.all, totals.answered + totals.status_4xx), rise(counted.broken_off, broken_off)};
}

/// Returns true if the backends report more requests than the process has ever handled. That happens with `stats-file`,
/// which makes a new process start with its predecessor's counters.
bool has_inherited_counters(std::string_view reply, std::uint32_t streams) {
  std::uint64_t requests = 0;
  haproxy::CountReader reader(reply);
  for (haproxy::CountRow row; reader.next(row);) requests += row.is_backend() ? row.totals.started : 0;
  return requests > 2 * std::uint64_t{streams} + kStreamsSlack;
}

}  // namespace

Duration BackendMeter::pause(Duration least) const {
  return std::max(least, kMeterPausePerRow * static_cast<int>(backends_.size()));
}

void BackendMeter::on_event(Instant now, const haproxy::SessionEvent& event) {
  using Kind = haproxy::SessionEvent::Kind;
  if (!options_.meters_backends) return;
  if (event.kind == Kind::kUp) {
    on_up(now, event.replaced);
  } else if (event.kind == Kind::kDown) {
    down_since_ = earlier(down_since_, now);
  } else if (event.kind == Kind::kRetired) {
    old_[event.slot] = std::exchange(current_, {});
    old_[event.slot].is_awaited = true;
    const Duration least = options_.publishes_traffic ? kShortMeterPause : kMeterPause;
    session_.meter_old(event.slot, pause(least), backends_.size() <= kHandOverRowsMax);
  } else if (event.kind == Kind::kOldTraffic) {
    read(now, old_[event.slot], event.text);
  } else if (event.kind == Kind::kOldGone) {
    old_[event.slot] = {};
  } else if (event.kind == Kind::kReply && event.command == haproxy::CommandKind::kShowBackendTraffic) {
    current_.streams = session_.info().streams;
    answered_at_ = now;
    had_clients_ = session_.info().connections.value_or(1) > 0;
    const bool is_first = !current_.was_read;
    read(now, current_, event.text);
    if (is_first && current_.was_read && !options_.publishes_traffic) forget_removed_backends();
  } else if (event.kind == Kind::kReply && event.command == haproxy::CommandKind::kShowFailures) {
    read_early_failures(now, event.text);
  }
}

void BackendMeter::on_up(Instant now, bool is_replaced) {
  const Instant down_since = std::exchange(down_since_, kNever);
  read_at_ = now;
  if (!is_replaced && current_.was_read) {
    if (down_since != kNever && now - down_since > kCatchUpMost) current_ = {};
    return;
  }
  // If the process is older than this sidecar, skip its requests so far, which the previous sidecar may have published.
  const std::chrono::seconds uptime(session_.info().uptime_sec);
  current_ = {};
  current_.counts_from_zero = uptime <= std::min(kCatchUpMost, now - started_at_);
  current_.streams = session_.info().streams;
}

Instant BackendMeter::next_deadline() const {
  const bool may_have_news = !current_.was_read || had_clients_ || current_.streams != session_.info().streams;
  return options_.meters_backends && (options_.publishes_traffic || may_have_news) ? read_at_ : kNever;
}

void BackendMeter::add_query(Instant now, bool reads_table) {
  if (now < (reads_table && options_.meters_backends ? read_at_ : next_deadline())) return;
  // The stick table comes first, so that a reading which only sets the baseline does so for both.
  if (options_.is_proxy && !session_.add({haproxy::CommandKind::kShowFailures})) return;
  if (!session_.add({haproxy::CommandKind::kShowBackendTraffic})) return;
  read_at_ = now + pause(is_master_ && options_.publishes_traffic ? kShortMeterPause : kMeterPause);
}

const ClientTraffic* BackendMeter::clients_of(std::string_view backend) const {
  const auto found = backends_.find(backend);
  return found != backends_.end() ? &found->second.clients : nullptr;
}

std::optional<std::uint32_t> BackendMeter::servers_of(std::string_view backend) const {
  const auto found = backends_.find(backend);
  return found != backends_.end() ? std::optional(found->second.servers) : std::nullopt;
}

void BackendMeter::read_now(Instant now) {
  read_at_ = now;
  current_.is_awaited = true;
  for (std::size_t slot = 0; slot < old_.size(); ++slot) {
    old_[slot].is_awaited = session_.has_old(slot);
    if (session_.has_old(slot)) session_.meter_old_now(now, slot);
  }
}

bool BackendMeter::is_up_to_date() const {
  const auto is_awaited = [](const Process& process) { return process.is_awaited; };
  const bool is_gone = !session_.is_up() && session_.nobody_since() != kNever;
  return (is_gone || (current_.was_read && !current_.is_awaited)) && std::none_of(old_.begin(), old_.end(), is_awaited);
}

void BackendMeter::read(Instant now, Process& process, std::string_view reply) {
  process.is_awaited = false;
  haproxy::CountReader reader(reply);
  if (!reader.is_table()) return;
  if (!process.was_read && has_inherited_counters(reply, process.streams)) process.counts_from_zero = false;
  haproxy::CountRow hand_over;  // This is the hand-over server's row, which precedes its backend's row.
  for (haproxy::CountRow row; reader.next(row);) {
    if (!row.is_backend()) {
      hand_over = row;
      continue;
    }
    if (row.backend == options_.answer_backend) continue;
    if (hand_over.backend != row.backend) hand_over = {};
    const haproxy::Totals& passed = hand_over.totals;
    const std::uint64_t handed_over = passed.started - std::min(passed.started, passed.refused + passed.retries);
    Counters& counters = entry_of(process.backends, row.backend);
    if (row.totals.started < counters.started) {
      // Somebody has sent `clear counters all`, which leaves stick tables alone.
      const std::uint32_t early_failures = counters.early_failures;
      counters = {};
      counters.early_failures = early_failures;
    }
    counters.started = row.totals.started;
    const auto all_requests = static_cast<std::int64_t>(row.totals.started - std::min(row.totals.started, handed_over));
    const std::int64_t all_errors = errors_in(row) - errors_in(hand_over);
    const std::int64_t requests = all_requests - std::exchange(counters.requests, all_requests);
    const std::int64_t errors = all_errors - std::exchange(counters.errors, all_errors);
    const ClientTraffic::Responses answered = new_responses(row, counters.responses);

    Backend& backend = entry_of(backends_, row.backend);
    backend.was_read = true;
    backend.is_published = backend.is_published || is_for_tasks(row);
    // Divide by the larger server count, because a task that came or left since the last reading served some of the
    // requests.
    const std::uint32_t servers_before = backend.servers;
    if (&process == &current_) count_servers(row, backend);
    if (!process.counts_from_zero) {
      counters.ledger.set_base(row);
      continue;
    }
    backend.clients.add(now, requests, errors, answered);
    if (servers_before == 0 && backend.servers > 0) backend.clients.end_errors();
    BackendTraffic& traffic = backend.traffic;
    traffic.requests += requests;
    traffic.errors += errors;
    traffic.requests_per_task += static_cast<double>(requests) / std::max({1U, servers_before, backend.servers});
    const LedgerEntry ended = counters.ledger.add(row);
    if (servers_before == 0 && backend.servers == 0) continue;  // HAProxy's own 503s have no response time.
    const std::uint64_t responses = row.is_http ? ended.timed : ended.requests;
    traffic.responses += responses;
    traffic.response_ms += responses * (row.is_http ? ended.mean_ms : row.response_ms);
  }
  process.was_read = process.counts_from_zero = true;
}

void BackendMeter::read_early_failures(Instant now, std::string_view reply) {
  haproxy::each_failure_count(reply, [&](std::string_view key, std::uint32_t count) {
    const std::uint32_t before = std::exchange(entry_of(current_.backends, key).early_failures, count);
    const std::uint32_t failures = count < before ? count : count - before;
    if (failures == 0 || !current_.counts_from_zero) return;
    // The key of a route with the option `respond` does not tell which service the route belongs to.
    Backend& backend = entry_of(backends_, key == options_.answer_backend ? haproxy::kFailureTable : key);
    backend.was_read = true;
    backend.is_published = backend.is_published || options_.policy.pools.empty();
    backend.clients.add(now, failures, failures, {});
    // These requests are no load for the tasks, so they are left out of `requests_per_task`.
    backend.traffic.requests += failures;
    backend.traffic.errors += failures;
  });
}

/// With CloudWatch, take() does this after it has published a backend's last requests.
void BackendMeter::forget_removed_backends() {
  std::erase_if(backends_, [this](const auto& one) { return !current_.backends.contains(one.first); });
}

void BackendMeter::count_servers(const haproxy::CountRow& row, Backend& backend) const {
  std::uint32_t tasks = 0;
  if (const std::uint32_t number = table_.backend_number(row.backend); number != ServerTable::kBackendsMax) {
    table_.each_of_backend(number, [&](std::uint32_t index) {
      const Server& server = table_[index];
      if (!server.adoption.is_foreign() && server.last_known().in_rotation() && !server.decision().is_idle_backup) {
        ++tasks;
      }
    });
  }
  backend.traffic.tasks = tasks;
  backend.servers = std::max(tasks, row.active_servers);
}

/// Returns true if the backend is meant for shoal's tasks. Other backends, such as a statistics page, are not
/// published, because CloudWatch bills for each metric.
bool BackendMeter::is_for_tasks(const haproxy::CountRow& row) const {
  const auto& allowed = options_.policy.pools;
  if (!allowed.empty()) return std::find(allowed.begin(), allowed.end(), row.backend) != allowed.end();
  const bool has_had_server = table_.backend_number(row.backend) != ServerTable::kBackendsMax;
  const bool waits_for_first_task = row.active_servers == 0 && errors_in(row) > 0;
  return has_had_server || waits_for_first_task || options_.registry.default_pool == row.backend;
}

void BackendMeter::take(Instant now, TrafficByBackend& out) {
  for (auto it = backends_.begin(); it != backends_.end();) {
    auto& [name, backend] = *it;
    BackendTraffic& traffic = backend.traffic;
    const bool was_read = std::exchange(backend.was_read, false);
    // A request that an old process forwards is counted by both processes, so read() subtracts it once. If the
    // subtraction falls into a later period than the request, that period's count can be negative. Publish 0 instead,
    // and carry the negative count over to the next period.
    const BackendTraffic rest{.requests = std::min<std::int64_t>(traffic.requests, 0),
                              .errors = std::min<std::int64_t>(traffic.errors, 0),
                              .requests_per_task = std::min(traffic.requests_per_task, 0.0),
                              .tasks = traffic.tasks};
    const bool is_removed = !was_read && current_.was_read && !current_.backends.contains(name);
    if (backend.is_published && !is_removed && (was_read || now - answered_at_ < kAnswerIsRecentFor)) {
      BackendTraffic& sum = out[name];
      sum.requests += traffic.requests - rest.requests;
      sum.errors += traffic.errors - rest.errors;
      sum.requests_per_task += traffic.requests_per_task - rest.requests_per_task;
      sum.responses += traffic.responses;
      sum.response_ms += traffic.response_ms;
      sum.tasks = std::max(sum.tasks, traffic.tasks);
    }
    traffic = rest;
    it = is_removed ? backends_.erase(it) : std::next(it);
  }
}

}  // namespace shoal::sidecar
