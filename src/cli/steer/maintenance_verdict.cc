#include "cli/steer/maintenance_verdict.h"

#include <algorithm>
#include <set>

#include "base/safe_text.h"
#include "cli/deploy/deploy_tasks.h"
#include "cli/share/share_answer.h"
#include "cli/show/routes_text.h"
#include "cli/tasks/task_choice.h"
#include "config/text.h"

namespace shoal::cli {
namespace {

/// SidecarResult says how one sidecar has followed the command. `word` appears in JSON, and must not change.
struct SidecarResult {
  std::string_view word;
  int exit_code = 0;
  std::string reason{};
};

constexpr std::string_view kConfirmed = "confirmed";

std::string way_without_page(const std::string& backend) {
  return "`shoal maint --backend " + backend + " --tag role=task` takes the present tasks out of every HAProxy";
}

bool shows_page(const admin::SidecarReport& sidecar) {
  return sidecar.maintenance && sidecar.maintenance->can_show_page;
}

bool has_change(const admin::MaintenanceRequest& request, const admin::MaintenanceReport& state) {
  if (request.wish == "ready") return !state.message;
  return state.message && trimmed(*state.message) == trimmed(request.message);
}

/// Returns false only if the sidecar has listed its servers, and none of them is in the backend.
bool may_have_servers(const std::string& sidecar, const std::string& backend,
                      const std::vector<admin::SidecarServers>& lists) {
  const auto list = std::find_if(lists.begin(), lists.end(), [&](const auto& each) { return each.name == sidecar; });
  if (list == lists.end() || !list->error.empty()) return true;
  return std::any_of(list->servers.begin(), list->servers.end(), [&backend](const admin::Server& server) {
    return server.pool == backend && !(server.state == admin::ServerState::kRefused && server.proxies_in_rotation == 0);
  });
}

SidecarResult result_of_proxy(const admin::MaintenanceRequest& request, const admin::SidecarReport& proxy) {
  const admin::MaintenanceReport& state = *proxy.maintenance;
  if (has_change(request, state)) {
    if (state.is_applied) return {kConfirmed};
    return {"pending", kExitTemporary, "it has the change, but its HAProxy does not yet; run `shoal doctor` there"};
  }
  if (!proxy.refusal.empty()) return {"refused", kExitFailed, proxy.refusal};
  return {"refused", kExitFailed, "another command has changed the backend's maintenance at the same time"};
}

/// Returns nullopt if the command does not concern the sidecar.
std::optional<SidecarResult> result_of(const admin::MaintenanceRequest& request, const admin::SidecarReport& sidecar,
                                       const std::vector<admin::SidecarServers>& lists) {
  if (sidecar.is_absent) return SidecarResult{"absent", kExitTemporary, sidecar.error};
  // A host that has been gone for hours is still listed as failed, and must not make every command fail.
  if (sidecar.error_kind == ErrorKind::kMemberFailed) return SidecarResult{"failed", 0, sidecar.error};
  if (sidecar.is_silent) return SidecarResult{"silent", kExitTemporary, sidecar.error};
  if (shows_page(sidecar)) {
    if (sidecar.maintenance->routes == 0) return std::nullopt;
    return result_of_proxy(request, sidecar);
  }
  if (request.wish == "ready" || !may_have_servers(sidecar.name, request.backend, lists)) return std::nullopt;
  if (sidecar.error_kind == ErrorKind::kTooOld) return SidecarResult{"too_old", kExitFailed, sidecar.error};
  if (!sidecar.error.empty()) return SidecarResult{"refused", kExitFailed, sidecar.error};
  return SidecarResult{
      "unable", kExitFailed,
      "it keeps sending requests, because only `shoal proxy` with Lua in its HAProxy can show the page"};
}

}  // namespace

std::optional<Outcome> refuse_maintenance(const admin::MaintenanceRequest& request,
                                          const admin::ClusterReport& report) {
  bool has_proxy = false;
  bool has_route = false;
  std::string similar;
  Outcome out{kExitFailed, {}, {}};
  for (const admin::SidecarReport& sidecar : report.sidecars) {
    if (sidecar.is_silent && sidecar.error_kind != ErrorKind::kMemberFailed) out.exit_code = kExitTemporary;
    if (!sidecar.maintenance) continue;
    const admin::MaintenanceReport& state = *sidecar.maintenance;
    // A maintenance can outlast the backend's routes, and it must still be possible to end it.
    if (request.wish == "ready" && (state.message || state.routes > 0)) return std::nullopt;
    if (state.can_show_page && state.routes > 0) return std::nullopt;
    has_proxy = has_proxy || state.can_show_page;
    has_route = has_route || state.routes > 0;
    if (similar.empty()) similar = state.similar_backend;
  }
  name_unasked(report, "", out);
  if (has_proxy && !has_route) {
    out.errors.push_back(
        "no route leads to the backend " + config::in_quotes(request.backend) + "; " +
        (similar.empty() ? "`shoal routes` lists the backends" : "did you mean " + plain_text(similar) + "?"));
  } else if (request.wish == "ready") {
    out.errors.push_back("no `shoal proxy` has answered; `shoal ready --backend " + request.backend +
                         " --tag role=task` puts the backend's tasks back into rotation");
  } else {
    out.errors.push_back("no `shoal proxy` that can show a maintenance page has answered; " +
                         way_without_page(request.backend));
  }
  out.errors.emplace_back("nothing was changed");
  return out;
}

std::int64_t newest_maintenance_version(const admin::ClusterReport& report) {
  std::int64_t newest = 0;
  for (const admin::SidecarReport& sidecar : report.sidecars) {
    if (sidecar.maintenance) newest = std::max(newest, sidecar.maintenance->version);
  }
  return newest;
}

bool is_in_maintenance(const admin::ClusterReport& report) {
  return std::any_of(report.sidecars.begin(), report.sidecars.end(),
                     [](const auto& sidecar) { return sidecar.maintenance && sidecar.maintenance->message; });
}

bool is_in_maintenance(const admin::ShareAnswer& answer, std::string_view backend) {
  return std::any_of(answer.sidecars.begin(), answer.sidecars.end(), [backend](const admin::SidecarShares& sidecar) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    return shares != nullptr && shares->is_in_maintenance.has_value();
  });
}

bool awaits_a_proxy(const admin::MaintenanceRequest& request, const admin::ClusterReport& report) {
  return std::any_of(report.sidecars.begin(), report.sidecars.end(), [&request](const admin::SidecarReport& sidecar) {
    return shows_page(sidecar) && sidecar.maintenance->routes > 0 && result_of_proxy(request, sidecar).exit_code != 0;
  });
}

Outcome tell_maintenance(const admin::MaintenanceRequest& request, const admin::ClusterReport& report,
                         const std::vector<admin::SidecarServers>& lists, JsonWriter& json) {
  Outcome out;
  std::size_t confirmed = 0;
  bool needs_other_way = false;
  json.text("backend", request.backend);
  json.boolean("maintenance", request.wish == "maint");
  json.key("sidecars");
  json.begin_array();
  for (const admin::SidecarReport& sidecar : report.sidecars) {
    const std::optional<SidecarResult> result = result_of(request, sidecar, lists);
    if (!result) continue;
    json.begin_object();
    json.text("name", sidecar.name);
    json.text("result", result->word);
    json.text("reason", result->reason);
    json.end_object();
    confirmed += result->word == kConfirmed ? 1 : 0;
    if (result->word == kConfirmed) continue;
    needs_other_way = needs_other_way || (!sidecar.is_silent && !shows_page(sidecar));
    if (out.exit_code != kExitFailed && result->exit_code != 0) out.exit_code = result->exit_code;
    out.errors.push_back(plain_text((result->exit_code == 0 ? "warning: not confirmed by " : "not confirmed by ") +
                                    sidecar.name + ": " + result->reason));
  }
  json.end_array();
  if (needs_other_way) out.errors.push_back(way_without_page(request.backend));
  if (!report.etcd_error.empty()) out.errors.push_back("warning: " + plain_text(report.etcd_error));
  if (confirmed > 0) {
    out.out = request.backend + (request.wish == "maint" ? ": in maintenance at " : ": out of maintenance at ") +
              std::to_string(confirmed) + (confirmed == 1 ? " proxy\n" : " proxies\n");
  } else if (out.exit_code == 0 && request.wish == "ready") {
    out.out = request.backend + ": out of maintenance\n";
  } else if (out.exit_code == 0) {
    out.exit_code = kExitTemporary;
    out.errors.emplace_back("no proxy has confirmed the change; try again");
  }
  return out;
}

std::vector<std::string> notes_after_maintenance(const std::string& backend,
                                                 const std::vector<admin::Server>& servers) {
  const TaskTable table(servers);
  std::set<std::string> by_hand;
  for (const admin::Server& server : servers) {
    if (server.pool == backend && server.by_hand) by_hand.insert(table.task_of(server));
  }
  if (by_hand.empty()) return {};
  return {plain_text(
      "note: tasks that were taken out one by one stay out: " + first_few_text({by_hand.begin(), by_hand.end()}) +
      "; `shoal ready --backend " + backend + " --tag role=task` puts them all back")};
}

std::string maintenance_note(std::string_view backend) {
  const std::string name = plain_text(backend);
  return "the backend " + name + " is in maintenance, so its clients get 503 until you run `shoal ready --backend " +
         name + "`";
}

}  // namespace shoal::cli
