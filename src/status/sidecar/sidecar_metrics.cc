#include "status/sidecar/sidecar_metrics.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "status/servers/server_list.h"
#include "status/servers/traffic_report.h"
#include "status/sidecar/watched_backends.h"

namespace shoal::status {
namespace {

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

// The rows are in the order of BackendLabels::Counter.
constexpr std::array<std::array<std::string_view, 2>, BackendLabels::kCounters> kTrafficCounters = {{
    {"shoal_backend_requests_total", "Request attempts completed by shoal's servers; connections in TCP mode."},
    {"shoal_backend_errors_total", "Request attempts that ended with a 5xx status or an incomplete response."},
    {"shoal_backend_retries_total", "Request attempts that failed and were retried."},
    {"shoal_ejections_total", "Server ejections."},
    {"shoal_requests_total", "Requests of clients, each counted once; connections in TCP mode."},
    {"shoal_requests_failed_total", "Requests of clients that got a 5xx status, from a server or from HAProxy itself."},
}};

/// Holds the values for one label, which may stand for several backends.
struct Backend {
  bool is_for_tasks = false;
  std::array<std::uint64_t, kStateSeries.size()> servers{};
  std::uint64_t missing = 0;
  std::uint64_t failing = 0;
  std::uint64_t hung = 0;
  BackendLabels::Counts counts{};
  std::uint64_t recent_requests = 0;
  std::uint64_t response_ms = 0;  // This is the total response time of the requests in `recent_requests`.
};
using Backends = std::map<std::string, Backend, std::less<>>;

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

BackendLabels::Counts totals_of(const sidecar::HaproxyInstance& instance, std::string_view backend) {
  BackendLabels::Counts out{};
  const std::uint32_t number = instance.table().backend_number(backend);
  if (number != sidecar::ServerTable::kBackendsMax) {
    const sidecar::BackendTotals& totals = instance.requests().totals(number);
    out[BackendLabels::kAttempts] = totals.requests;
    out[BackendLabels::kErrors] = totals.errors;
    out[BackendLabels::kRetries] = totals.retries;
    out[BackendLabels::kEjections] = instance.ejector().ejections(number);
  }
  if (const sidecar::ClientTraffic* const clients = instance.meter().clients_of(backend)) {
    out[BackendLabels::kRequests] = clients->requests();
    out[BackendLabels::kFailures] = clients->failures();
  }
  return out;
}

void update_labels(const sidecar::HaproxyInstance& instance, const WatchedBackends& watched, BackendLabels& labels) {
  BackendLabels::Totals totals;
  for (const auto& [name, backend] : watched) totals.emplace(name, totals_of(instance, name));
  labels.update(totals, [&](std::string_view name) { return totals_of(instance, name) != BackendLabels::Counts{}; });
}

Backends count_backends(const sidecar::Core& core, std::size_t proxy, const WatchedBackends& watched,
                        const BackendLabels& labels, const HungServers& hung, Instant now) {
  Backends out;
  for (const auto& [name, one] : watched) {
    const std::string_view label = labels.label_of(name);
    Backend& backend = out[std::string(label)];
    backend.is_for_tasks = backend.is_for_tasks || one.is_for_tasks;
    backend.counts = labels.counts_of(label);
  }
  core.each_server([&](const sidecar::ServerView& server) {
    if (server.proxy != proxy) return;
    Backend& backend = out[std::string(labels.label_of(server.pool))];
    count(server, condition_of(core, server, core.instance(proxy).requests().has_counts()), backend);
    count_traffic(now, *server.row, backend);
    backend.hung += hung.is_hung(server) ? 1 : 0;
  });
  return out;
}

/// An alert should name the service, so some more backends get their own label while they have routes that are down.
void measure_routes_down(admin::Exposition& out, const WatchedBackends& watched, const BackendLabels& labels) {
  std::map<std::string_view, std::uint64_t> sums;
  std::size_t further_labels = 0;
  for (const auto& [name, backend] : watched) {
    if (!backend.has_routes) continue;
    std::string_view label = labels.label_of(name);
    if (label != name && backend.routes_down > 0 && further_labels++ < BackendLabels::kOwnMax) label = name;
    sums[label] += backend.routes_down;
  }
  out.gauge("shoal_routes_down", "Routes that cannot serve, excluding those in maintenance.");
  for (const auto& [label, sum] : sums) out.value({{"backend", label}}, sum);
}

}  // namespace

void measure_sidecar(admin::Exposition& out, const sidecar::Core& core, const config::Haproxy& haproxy,
                     const admin::RouteList& routes, const HungServers& hung, LabelsByHaproxy& labels, Instant now,
                     Duration unix_time) {
  const auto each = [&](auto&& visit) {
    for (std::size_t i = 0; i < core.proxies(); ++i) visit(i, std::string_view(haproxy.sockets[i].text));
  };
  out.gauge("shoal_haproxy_connected", "Whether HAProxy's runtime socket is connected.");
  each([&](std::size_t i, std::string_view socket) { out.value({{"socket", socket}}, core.proxy_up(i) ? 1 : 0); });

  std::vector<Backends> backends(core.proxies());
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    const WatchedBackends watched = watched_backends(core, i, routes);
    update_labels(core.instance(i), watched, labels[i]);
    // A disconnected HAProxy gets no series for its backends, because their state is unknown.
    if (core.proxy_up(i)) backends[i] = count_backends(core, i, watched, labels[i], hung, now);
    if (i == 0 && !haproxy.route_map.empty()) measure_routes_down(out, watched, labels[i]);
  }
  const auto each_watched = [&](auto&& visit) {
    each([&](std::size_t i, std::string_view socket) {
      for (const auto& [name, backend] : backends[i]) visit(socket, name, backend);
    });
  };
  const auto each_backend = [&](auto&& visit) {
    each_watched([&](std::string_view socket, std::string_view name, const Backend& backend) {
      if (backend.is_for_tasks) visit(socket, name, backend);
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
  out.gauge("shoal_servers_hung", "Servers in rotation that answer neither their clients nor a request from shoal.");
  each_backend([&](std::string_view socket, std::string_view name, const Backend& backend) {
    out.value({{"socket", socket}, {"backend", name}}, backend.hung);
  });
  for (std::size_t i = 0; i < BackendLabels::kCounters; ++i) {
    out.counter(kTrafficCounters[i][0], kTrafficCounters[i][1]);
    const bool is_of_clients = i >= BackendLabels::kRequests;
    each_watched([&](std::string_view socket, std::string_view name, const Backend& backend) {
      if (is_of_clients ? core.options().meters_backends : backend.is_for_tasks) {
        out.value({{"socket", socket}, {"backend", name}}, backend.counts[i]);
      }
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
