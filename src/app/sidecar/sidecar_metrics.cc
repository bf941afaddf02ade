#include "app/sidecar/sidecar_metrics.h"

#include <array>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "app/sidecar/server_list.h"

namespace shoal::app {
namespace {

constexpr std::size_t kBackendsMax = 64;  // With a label of their own, for each HAProxy; the rest are `other`.
constexpr std::string_view kOther = "other";

enum ServerState : std::size_t { kServing, kHeld, kDraining, kOut, kByHand, kStates };
constexpr std::array<std::string_view, kStates> kStateNames = {"serving", "held", "draining", "out", "by_hand"};

struct Backend {
  std::array<std::uint64_t, kStates> servers{};
  std::uint64_t missing = 0;
};
using Backends = std::map<std::string, Backend, std::less<>>;

Backend& backend_of(Backends& backends, std::string_view pool) {
  const auto found = backends.find(pool);
  if (found != backends.end()) return found->second;
  return backends[std::string(backends.size() < kBackendsMax ? pool : kOther)];
}

void count(const sidecar::ServerView& server, const ServerCondition& condition, Backend& out) {
  if (condition.missing) ++out.missing;
  if (!server.observed.present) return;
  const auto state = server.held                                    ? kHeld
                     : server.observed.in_rotation()                ? kServing
                     : condition.requests > 0 && !condition.missing ? kDraining
                     : condition.by_hand                            ? kByHand
                                                                    : kOut;
  ++out.servers[state];
}

}  // namespace

void measure_sidecar(admin::Exposition& out, const sidecar::Core& core, const config::Haproxy& haproxy, Instant now,
                     Duration unix_time) {
  const auto each = [&](auto&& visit) {
    for (std::size_t i = 0; i < core.proxies(); ++i) visit(i, std::string_view(haproxy.sockets[i].text));
  };
  out.gauge("shoal_haproxy_connected", "1 while HAProxy's runtime socket answers.");
  each([&](std::size_t i, std::string_view socket) { out.value({{"socket", socket}}, core.proxy_up(i) ? 1 : 0); });

  std::vector<Backends> backends(core.proxies());
  const bool has_counts = has_request_counts(core, now);
  core.each_server(now, [&](const sidecar::ServerView& server) {
    // Of a HAProxy that is away nothing is known now.
    if (!core.proxy_up(server.proxy)) return;
    count(server, condition_of(core, server, has_counts), backend_of(backends[server.proxy], server.pool));
  });
  const auto each_backend = [&](auto&& visit) {
    each([&](std::size_t i, std::string_view socket) {
      for (const auto& [name, backend] : backends[i]) visit(socket, name, backend);
    });
  };
  out.gauge("shoal_servers", "shoal's servers in HAProxy; held: by the floor, although the task is called gone.");
  each_backend([&](std::string_view socket, std::string_view name, const Backend& backend) {
    for (std::size_t state = 0; state < kStates; ++state) {
      out.value({{"socket", socket}, {"backend", name}, {"state", kStateNames[state]}}, backend.servers[state]);
    }
  });
  out.gauge("shoal_server_drift", "Servers that are wanted in rotation and are not, though nobody took them out.");
  each_backend([&](std::string_view socket, std::string_view name, const Backend& backend) {
    out.value({{"socket", socket}, {"backend", name}}, backend.missing);
  });
  out.counter("shoal_removals_held_total", "How often the floor has kept a server in rotation.");
  out.value(core.counts().holds);
  out.counter("shoal_members_refused_total", "How often a task was kept out of a backend by its `members`.");
  out.value(core.counts().members_refused);

  const sidecar::Registry& registry = core.registry();
  std::size_t lifelines = 0;
  for (std::uint32_t i = 0; i < registry.size(); ++i) lifelines += registry[i].lifeline != 0 ? 1 : 0;
  out.gauge("shoal_lifelines", "Tasks that hold a connection here, whose end shows at once that they were killed.");
  out.value(lifelines);
  out.counter("shoal_haproxy_commands_total", "Lines sent to HAProxy; refused: changes that it did not make.");
  each([&](std::size_t i, std::string_view socket) {
    const sidecar::ProxyCounts& counts = core.proxy_counts(i);
    out.value({{"socket", socket}, {"result", "done"}}, counts.commands - std::min(counts.commands, counts.refused));
    out.value({{"socket", socket}, {"result", "refused"}}, counts.refused);
  });
  out.histogram("shoal_haproxy_command_seconds", "How long HAProxy took for a line.");
  each([&](std::size_t i, std::string_view socket) {
    out.value({{"socket", socket}}, core.session(i).command_times());
  });
  out.counter("shoal_haproxy_restarts_observed_total", "Other processes of HAProxy met: restarts and reloads.");
  each([&](std::size_t i, std::string_view socket) {
    out.value({{"socket", socket}}, core.session(i).replacements());
  });
  out.counter("shoal_haproxy_reconnects_total", "Connections to HAProxy's socket that were lost and made again.");
  each([&](std::size_t i, std::string_view socket) { out.value({{"socket", socket}}, core.session(i).reconnects()); });
  out.gauge("shoal_last_reconcile_timestamp_seconds", "When HAProxy's whole table was last compared, in Unix time.");
  each([&](std::size_t i, std::string_view socket) {
    if (core.compared_at(i) != kNever) out.seconds({{"socket", socket}}, unix_time - (now - core.compared_at(i)));
  });

  out.histogram("shoal_register_seconds", "From a task's word that it is ready until a HAProxy has it in rotation.");
  out.value({}, core.times().to_rotation);
  out.histogram("shoal_drain_seconds", "From a server's way out of rotation until its last request has ended.");
  out.value({}, core.times().drains);
}

}  // namespace shoal::app
