#include "app/cli/deploy_routes.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "admin/sidecar_report.h"
#include "app/cli/routes_driver.h"

namespace shoal::app {
namespace {

// A proxy refuses to remove a route until it has heard that the route's tasks have stopped, which takes a moment.
constexpr Pace kAddedRoutePace{2s, 100ms, 500ms};

std::optional<admin::RouteList> fetch_all_routes(Client& client) {
  if (!client.has_observer) {
    Result<admin::RouteList> list = client.ask<admin::RouteList>(request::kRoutes);
    return list.ok() ? std::optional(std::move(list.value())) : std::nullopt;
  }
  Result<admin::ClusterReport> report = client.reports(std::string(admin::kAskRoutes));
  const auto has_failed = [](const admin::SidecarReport& sidecar) { return !sidecar.error.empty(); };
  if (!report.ok() || report->sidecars.empty()) return std::nullopt;
  if (std::any_of(report->sidecars.begin(), report->sidecars.end(), has_failed)) return std::nullopt;
  return admin::RouteList{std::move(report->routes)};
}

}  // namespace

void note_first_routes(Client& client, cli::RouteWatch& watch) {
  if (const std::optional<admin::RouteList> routes = fetch_all_routes(client)) watch.set_first_routes(*routes);
}

std::vector<std::string> remove_added_routes(Client& client, const cli::RouteWatch& watch) {
  std::vector<std::string> notes;
  std::vector<std::string> left = watch.added_routes(fetch_all_routes(client).value_or(admin::RouteList()));
  if (!left.empty() && !watch.has_served()) {
    static_cast<void>(client.poll(kAddedRoutePace, [&]() -> Result<bool> {
      for (const std::string& route : left) {
        if (run_routes({route, true}, client).exit_code == 0) notes.push_back("removed the new route " + route);
      }
      left = watch.added_routes(fetch_all_routes(client).value_or(admin::RouteList()));
      return left.empty();
    }));
  }
  if (left.empty()) return notes;
  const std::string why =
      watch.has_served() ? "they may have served" : "tasks still claim them or the proxy has just started";
  notes.push_back("new routes stay, because " + why + ": " + cli::first_few_text(left) +
                  "; `shoal routes --remove` removes a route");
  return notes;
}

}  // namespace shoal::app
