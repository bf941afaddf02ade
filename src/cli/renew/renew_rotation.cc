#include "cli/renew/renew_rotation.h"

#include <algorithm>
#include <set>
#include <utility>

#include "cli/control_text.h"

namespace shoal::cli {
namespace {

using RotationKind = RenewedRotation::Kind;

// Fewer failures may be stray errors. The second number applies if no request has succeeded.
constexpr std::uint64_t kFailuresLeast = 5;
constexpr std::uint64_t kFailuresLeastAlone = 3;

/// Returns the number of HAProxies that consider the server healthy and usable.
std::uint32_t proxies_using(const admin::Server& server) {
  if (server.state != admin::ServerState::kServing && server.state != admin::ServerState::kStandby) return 0;
  return server.proxies_in_rotation + server.proxies_standby + server.proxies_excused;
}

/// Returns the task's server in `backend` that the most HAProxies use, or null. If `ports` is not empty, only servers
/// on those ports are considered.
const admin::Server* best_server_of(const TaskRow& task, const std::string& sidecar, const std::string& backend,
                                    std::span<const std::uint32_t> ports) {
  const admin::Server* best = nullptr;
  for (const ServerAtSidecar& each : task.servers) {
    const admin::Server& server = *each.server;
    if (each.sidecar->name != sidecar || server.pool != backend || server.state == admin::ServerState::kGone) continue;
    if (!ports.empty() && !has_one_of(server, ports)) continue;
    if (best == nullptr || proxies_using(server) > proxies_using(*best)) best = &server;
  }
  return best;
}

RenewedRotation kept_out() { return {RotationKind::kSettled, "an operator keeps it out of rotation"}; }

RenewedRotation judge_new_server(const admin::SidecarServers& sidecar, const std::string& backend,
                                 const admin::Server* old, const admin::Server* server) {
  const std::uint32_t had = old == nullptr ? 0 : proxies_using(*old);
  const std::uint32_t has = server == nullptr ? 0 : proxies_using(*server);
  if (has > 0 && has >= server->proxies) {
    return {RotationKind::kSettled, server->state == admin::ServerState::kStandby ? "it is on standby" : ""};
  }
  if (server != nullptr && server->by_hand) return kept_out();
  std::string why = sidecar.error.empty() ? "it has no server for the new worker" : sidecar.error;
  if (server != nullptr) why = server->reason.empty() ? server->state.text() : std::string_view(server->reason);
  return {has < had ? RotationKind::kLost : RotationKind::kAbsent,
          "it is not in rotation in the backend " + backend + " at " + sidecar.name + ": " + why};
}

}  // namespace

bool has_one_of(const admin::Server& server, std::span<const std::uint32_t> ports) {
  const auto is_its = [&server](std::uint32_t port) { return server.address.ends_with(":" + std::to_string(port)); };
  return std::any_of(ports.begin(), ports.end(), is_its);
}

bool has_answering_sidecar(const ClusterSnapshot& snapshot) {
  return std::any_of(snapshot.sidecars.begin(), snapshot.sidecars.end(),
                     [](const admin::SidecarServers& sidecar) { return sidecar.error.empty(); });
}

const ServerAtSidecar* server_without_spare_slot(const TaskRow& task) {
  for (const ServerAtSidecar& each : task.servers) {
    if (each.server->lacks_spare_slot.value_or(false)) return &each;
  }
  return nullptr;
}

bool is_slot_coming_free(const ServerAtSidecar& full) {
  return std::any_of(full.sidecar->servers.begin(), full.sidecar->servers.end(), [&full](const admin::Server& other) {
    const bool has_no_task = other.node.empty() && other.key.empty();
    return other.pool == full.server->pool && !other.by_hand &&
           (has_no_task || other.state == admin::ServerState::kDraining || other.state == admin::ServerState::kGone);
  });
}

bool fails_most_requests(const TaskRow& task) {
  std::uint64_t requests = 0;
  std::uint64_t failures = 0;
  for (const ServerAtSidecar& each : task.servers) {
    if (!each.server->traffic || each.server->state == admin::ServerState::kGone) continue;
    requests += each.server->traffic->requests;
    failures += std::uint64_t{each.server->traffic->errors} + each.server->traffic->retries;
  }
  return failures >= (failures >= requests ? kFailuresLeastAlone : kFailuresLeast) && 2 * failures > requests;
}

bool can_others_take_over(const TaskTable& table, const std::string& task, const std::set<std::string>& unfit) {
  const auto has_relief = [&](const ServerAtSidecar& own) {
    for (const auto& [name, row] : table.rows()) {
      if (name == task || unfit.contains(name)) continue;
      for (const auto& [sidecar, server] : row.servers) {
        const bool can_serve = server->state == admin::ServerState::kServing ||
                               (server->state == admin::ServerState::kStandby && server->backup > 0);
        if (can_serve && sidecar == own.sidecar && server->pool == own.server->pool) return true;
      }
    }
    return own.server->state == admin::ServerState::kGone;
  };
  const std::vector<ServerAtSidecar>& servers = table.row(task).servers;
  return !servers.empty() && std::all_of(servers.begin(), servers.end(), has_relief);
}

RenewedRotation judge_renewed(const std::string& task, std::span<const std::uint32_t> ports,
                              const ClusterSnapshot& before, const ClusterSnapshot& now) {
  const TaskTable tasks_before(before);
  const TaskTable tasks_now(now);
  const TaskRow& earlier = tasks_before.row(task);
  const TaskRow& current = tasks_now.row(task);
  if (current.member != nullptr && !tag_of(*current.member, "wish").empty()) return kept_out();
  if (current.member != nullptr && has_no_port(*current.member)) return {};
  RenewedRotation worst;
  bool has_server = false;
  for (const admin::SidecarServers& sidecar : now.sidecars) {
    std::set<std::string> backends;
    for (const TaskRow* row : {&earlier, &current}) {
      for (const auto& [at, server] : row->servers) {
        if (at->name == sidecar.name && server->state != admin::ServerState::kGone) backends.insert(server->pool);
      }
    }
    for (const std::string& backend : backends) {
      has_server = true;
      RenewedRotation one = judge_new_server(sidecar, backend, best_server_of(earlier, sidecar.name, backend, {}),
                                             best_server_of(current, sidecar.name, backend, ports));
      if (one.kind > worst.kind || worst.note.empty()) worst = std::move(one);
    }
  }
  if (has_server) return worst;
  if (has_answering_sidecar(now)) return {RotationKind::kAbsent, "no sidecar has a server for it"};
  return {has_answering_sidecar(before) ? RotationKind::kLost : RotationKind::kSettled,
          "no sidecar answers, so HAProxy was not checked"};
}

}  // namespace shoal::cli
