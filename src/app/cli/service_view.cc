#include "app/cli/service_view.h"

#include <algorithm>
#include <utility>

#include "admin/sidecar_report.h"
#include "base/safe_text.h"
#include "cli/show/merged_servers.h"
#include "cli/tasks/task_choice.h"

namespace shoal::app {
namespace {

admin::Services ask_services(Client& client) {
  // With tokens, an observer passes /v1/services to one proxy, which would answer only for itself.
  if (client.has_observer) {
    const Result<admin::ClusterReport> report = client.reports(std::string(admin::kAskServices));
    return report.ok() ? admin::merge_services(report.value()) : admin::Services();
  }
  Result<admin::Services> services = client.ask<admin::Services>(request::kServices);
  return services.ok() ? std::move(services.value()) : admin::Services();
}

/// Replaces the one sidecar's list in `view` with the sum of all lists.
void add_up_sidecars(Client& client, ServiceView& view) {
  Result<cli::ClusterSnapshot> cluster = client.cluster();
  if (!cluster.ok()) {
    view.warnings.emplace_back("warning: the counts are those of one sidecar");
    return;
  }
  bool has_list = false;
  for (const admin::SidecarServers& list : cluster->sidecars) {
    has_list = has_list || list.error.empty();
    if (list.error.empty()) continue;
    view.warnings.push_back("warning: the counts lack " + plain_text(list.name) + ": " + plain_text(list.error));
  }
  for (const std::string& name : cluster->absent_sidecars) {
    view.warnings.push_back("warning: the counts lack " + plain_text(name) + ", which is absent");
  }
  if (has_list) view.servers = cli::merged_servers(cluster->sidecars);
}

}  // namespace

Result<ServiceView> ask_service_view(Client& client) {
  Result<std::vector<admin::Server>> servers = client.ask<std::vector<admin::Server>>(request::kServers);
  if (!servers.ok()) return servers.error();
  ServiceView view{std::move(servers.value()), ask_services(client), {}};
  // A task without gossip knows the sidecars' names, but lists only its own servers.
  const bool asks_sidecars = client.has_observer || !view.services.sidecars.empty();
  if (asks_sidecars && view.services.sidecars.size() + view.services.unasked.size() > 1) add_up_sidecars(client, view);
  // A row lacks its tags if they did not fit into the sidecar's answer, or if a task reports on itself.
  const auto lacks_tags = [](const admin::Server& server) { return !server.tags && !server.node.empty(); };
  if (std::any_of(view.servers.begin(), view.servers.end(), lacks_tags)) {
    cli::complete_servers(view.servers, client.members());
  }
  return view;
}

}  // namespace shoal::app
