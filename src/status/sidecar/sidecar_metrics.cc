#include "status/sidecar/sidecar_metrics.h"

#include <algorithm>
#include <array>
#include <bitset>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "status/servers/server_list.h"
#include "status/servers/traffic_report.h"

namespace shoal::status {
namespace {

// To bound the number of time series, only this many backends per HAProxy get their own label value. The rest are
// summed under `other`.
constexpr std::size_t kBackendsMax = 64;
constexpr std::string_view kOther = "other";

/// Represents one value of the `state` label of the metric shoal_servers. A server in the state kOut is labelled
/// "by_hand" if an operator took it out, and "out" otherwise.
struct StateSeries {
  admin::ServerState state;
  bool by_hand = false;

  [[nodiscard]] std::string_view label() const { return by_hand ? "by_hand" : word_of(state); }
};
constexpr std::array<StateSeries, 7> kStateSeries = {{
    {admin::ServerState::kServing},
    {admin::ServerState::kHeld},
    {admin::ServerState::kDraining},
    {admin::ServerState::kOut},
    {admin::ServerState::kOut, true},
    {admin::ServerState::kEjected},
    {admin::ServerState::kStandby},
}};

enum TrafficCount : std::size_t { kRequests, kErrors, kRetries, kEjections, kTrafficCounts };
constexpr std::array<std::array<std::string_view, 2>, kTrafficCounts> kTrafficCounters = {{
    {"shoal_backend_requests_total", "Request attempts completed by shoal's servers; connections in TCP mode."},
    {"shoal_backend_errors_total", "Request attempts that ended with a 5xx status or an incomplete response."},
    {"shoal_backend_retries_total", "Request attempts that failed and were retried."},
    {"shoal_ejections_total", "Server ejections."},
}};

struct Backend {
  std::array<std::uint64_t, kStateSeries.size()> servers{};
  std::uint64_t missing = 0;
  std::uint64_t failing = 0;
  std::array<std::uint64_t, kTrafficCounts> counts{};
  std::uint64_t recent_requests = 0;
  std::uint64_t response_ms = 0;  // This is the total response time of the requests in `recent_requests`.
};
using Backends = std::map<std::string, Backend, std::less<>>;

Backend& backend_of(Backends& backends, std::string_view pool) {
  const auto found = backends.find(pool);
  if (found != backends.end()) return found->second;
  return backends[std::string(backends.size() < kBackendsMax ? pool : kOther)];
}

void count(const sidecar::ServerView& server, const ServerCondition& condition, Backend& out) {
  if (condition.missing) ++out.missing;
  if (!server.observed.present && !server.is_ejected && !server.is_standby) return;
  const bool by_hand = condition.state == admin::ServerState::kOut && condition.by_hand;
  for (std::size_t i = 0; i < kStateSeries.size(); ++i) {
    if (kStateSeries[i].state == condition.state && kStateSeries[i].by_hand == by_hand) ++out.servers[i];
  }
}

void count_traffic(Instant now, const sidecar::Server& server, Backend& out) {
  const std::uint64_t requests = server.traffic().recent(now).requests;
  out.failing += is_failing(now, server) ? 1 : 0;
  out.recent_requests += requests;
  out.response_ms += requests * server.traffic().response_ms();
}

void add_totals(const sidecar::HaproxyInstance& instance, std::uint32_t backend_number, Backend& out) {
  const sidecar::BackendTotals& totals = instance.requests().totals(backend_number);
  out.counts[kRequests] += totals.requests;
  out.counts[kErrors] += totals.errors;
  out.counts[kRetries] += totals.retries;
  out.counts[kEjections] += instance.ejector().ejections(backend_number);
}

/// Returns the per-backend counts of each HAProxy. A disconnected HAProxy gets an empty map, because its state is
/// unknown.
std::vector<Backends> count_backends(const sidecar::Core& core, Instant now) {
  std::vector<Backends> backends(core.proxies());
  std::array<std::bitset<sidecar::ServerTable::kBackendsMax + 1>, sidecar::Options::kProxiesMax> has_totals;
  core.each_server([&](const sidecar::ServerView& server) {
    if (!core.proxy_up(server.proxy)) return;
    Backend& backend = backend_of(backends[server.proxy], server.pool);
    count(server, condition_of(core, server, core.instance(server.proxy).requests().has_counts()), backend);
    count_traffic(now, *server.row, backend);
    const std::uint32_t number = server.row->backend_number;
    if (!has_totals[server.proxy][number]) add_totals(core.instance(server.proxy), number, backend);
    has_totals[server.proxy][number] = true;
  });
  return backends;
}

}  // namespace

void measure_sidecar(admin::Exposition& out, const sidecar::Core& core, const config::Haproxy& haproxy, Instant now,
                     Duration unix_time) {
  const auto each = [&](auto&& visit) {
    for (std::size_t i = 0; i < core.proxies(); ++i) visit(i, std::string_view(haproxy.sockets[i].text));
  };
  out.gauge("shoal_haproxy_connected", "Whether HAProxy's runtime socket is connected.");
  each([&](std::size_t i, std::string_view socket) { out.value({{"socket", socket}}, core.proxy_up(i) ? 1 : 0); });

  const std::vector<Backends> backends = count_backends(core, now);
  const auto each_backend = [&](auto&& visit) {
    each([&](std::size_t i, std::string_view socket) {
      for (const auto& [name, backend] : backends[i]) visit(socket, name, backend);
    });
  };
  out.gauge("shoal_servers", "Servers managed by shoal, by state.");
  each_backend([&](std::string_view socket, std::string_view name, const Backend& backend) {
    for (std::size_t state = 0; state < kStateSeries.size(); ++state) {
      out.value({{"socket", socket}, {"backend", name}, {"state", kStateSeries[state].label()}},
                backend.servers[state]);
    }
  });
  out.gauge("shoal_server_drift",
            "Servers that should be in rotation but are not, excluding those an operator took out.");
  each_backend([&](std::string_view socket, std::string_view name, const Backend& backend) {
    out.value({{"socket", socket}, {"backend", name}}, backend.missing);
  });
  out.gauge("shoal_servers_failing", "Servers in rotation that fail at least 10% of their requests, or complete none.");
  each_backend([&](std::string_view socket, std::string_view name, const Backend& backend) {
    out.value({{"socket", socket}, {"backend", name}}, backend.failing);
  });
  for (std::size_t i = 0; i < kTrafficCounts; ++i) {
    out.counter(kTrafficCounters[i][0], kTrafficCounters[i][1]);
    each_backend([&](std::string_view socket, std::string_view name, const Backend& backend) {
      out.value({{"socket", socket}, {"backend", name}}, backend.counts[i]);
    });
  }
  out.gauge("shoal_backend_response_seconds",
            "Average response time of servers with recent requests, as reported by HAProxy.");
  each_backend([&](std::string_view socket, std::string_view name, const Backend& backend) {
    const std::chrono::milliseconds mean(backend.response_ms / std::max<std::uint64_t>(backend.recent_requests, 1));
    out.seconds({{"socket", socket}, {"backend", name}}, mean);
  });
  out.counter("shoal_removals_held_total", "Server removals prevented by the removal floor.");
  out.value(core.counts().holds);
  out.counter("shoal_members_refused_total", "Tasks refused by a backend's members list.");
  out.value(core.counts().members_refused);

  const sidecar::Registry& registry = core.registry();
  std::size_t lifelines = 0;
  for (std::uint32_t i = 0; i < registry.size(); ++i) lifelines += registry[i].lifeline != 0 ? 1 : 0;
  out.gauge("shoal_lifelines", "Open lifeline connections from tasks, used to detect killed tasks.");
  out.value(lifelines);
  out.counter("shoal_haproxy_commands_total", "Runtime API command lines sent to HAProxy, by result.");
  each([&](std::size_t i, std::string_view socket) {
    const sidecar::ProxyCounts& counts = core.instance(i).counts();
    out.value({{"socket", socket}, {"result", "done"}}, counts.commands - std::min(counts.commands, counts.refused));
    out.value({{"socket", socket}, {"result", "refused"}}, counts.refused);
  });
  out.histogram("shoal_haproxy_command_seconds", "Latency of runtime API command lines.");
  each([&](std::size_t i, std::string_view socket) {
    out.value({{"socket", socket}}, core.session(i).command_times());
  });
  out.counter("shoal_haproxy_restarts_observed_total", "HAProxy restarts and reloads observed.");
  each([&](std::size_t i, std::string_view socket) {
    out.value({{"socket", socket}}, core.session(i).replacements());
  });
  out.counter("shoal_haproxy_reconnects_total", "Reconnections to HAProxy's runtime socket.");
  each([&](std::size_t i, std::string_view socket) { out.value({{"socket", socket}}, core.session(i).reconnects()); });
  out.gauge("shoal_last_reconcile_timestamp_seconds",
            "Time of the last full reconciliation with HAProxy, in Unix seconds.");
  each([&](std::size_t i, std::string_view socket) {
    if (core.compared_at(i) != kNever) out.seconds({{"socket", socket}}, unix_time - (now - core.compared_at(i)));
  });

  out.histogram("shoal_register_seconds", "Time from a task's announcement until its server is in rotation.");
  out.value({}, core.times().to_rotation);
  out.histogram("shoal_drain_seconds", "Time from a server leaving rotation until its last request completes.");
  out.value({}, core.times().drains);
}

}  // namespace shoal::status
