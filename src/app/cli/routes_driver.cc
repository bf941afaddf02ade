#include "app/cli/routes_driver.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "app/cli/client/share_client.h"
#include "base/safe_text.h"
#include "cli/share/absent_sidecars.h"
#include "cli/share/share_answer.h"
#include "cli/show/route_protection.h"

namespace shoal::app {
namespace {

// We wait this long for HAProxy to drop a removed route. With a much shorter time, a HAProxy that is merely busy or
// reloading would be reported as a fault.
constexpr Duration kRemovalWait = 5s;
constexpr const char* kClaimedAgain = "a task has claimed the route again";
constexpr const char* kRemovalStays = "the route is removed, but HAProxy may still have it; see `shoal routes`";

/// Returns true if the row shows that a task which was waiting for the removed route has taken it. `former` holds the
/// backends that had the route.
bool is_handed_over(const admin::RouteRow& row, const std::set<std::string>& former) {
  return row.state != admin::RouteState::kRemoving && !former.contains(row.backend);
}

std::optional<admin::RouteList> all_routes(Client& client) {
  if (client.has_observer) {
    Result<admin::ClusterReport> report = client.reports(std::string(admin::kAskRoutes));
    return report.ok() ? std::optional(admin::RouteList{std::move(report->routes)}) : std::nullopt;
  }
  Result<admin::RouteList> list = client.ask<admin::RouteList>(request::kRoutes);
  return list.ok() ? std::optional(std::move(list.value())) : std::nullopt;
}

/// Only a few backends can have a rule, and each deployment leaves one. So the rule goes with the service.
void clear_unused_rule(const std::string& backend, Client& client, cli::Outcome& out) {
  const ShareClient shares(client, backend);
  const Result<admin::ShareAnswer> answer = shares.fetch();
  if (!answer.ok() || answer.value().rule.empty() || !cli::unreached_text(answer.value()).empty()) return;
  for (const admin::SidecarShares& sidecar : answer.value().sidecars) {
    const admin::BackendShares* const known = cli::backend_at(sidecar, backend);
    const auto has_tasks = [](const admin::ShareSide& side) { return side.tasks > 0; };
    if (known != nullptr && std::any_of(known->sides.begin(), known->sides.end(), has_tasks)) return;
  }
  if (!shares.set("", answer.value().version).ok()) return;
  out.errors.push_back("note: the backend " + plain_text(backend) +
                       " has no route or task left, so its rule is cleared");
}

/// Warns if the route's requests have less protection now, and tidies up after a backend's last route.
void follow_removal(const admin::RouteRow& removed, Client& client, cli::Outcome& out) {
  if (out.exit_code == cli::kExitFailed || removed.backend.empty()) return;
  const std::optional<admin::RouteList> after = all_routes(client);
  if (cli::protection_of(removed).is_protected()) {
    auto warning = cli::lost_protection_warning(removed, after.value_or(admin::RouteList()));
    if (warning) out.errors.push_back(*std::move(warning));
  }
  const auto is_of_backend = [&removed](const admin::RouteRow& row) { return row.backend == removed.backend; };
  if (after && std::none_of(after->routes.begin(), after->routes.end(), is_of_backend)) {
    clear_unused_rule(removed.backend, client, out);
  }
}

cli::Outcome remove_route(const cli::RoutesOptions& command, const admin::RouteList& before, Client& client) {
  std::set<std::string> former;
  if (const admin::RouteRow* const row = cli::find_row(before, command.subject)) former.insert(row->backend);
  const Result<std::string> removed =
      client.call(request::kRouteRemoval, to_json(admin::RouteRemoval{command.subject}));
  if (!removed.ok()) return cli::failed(removed.error());
  client.host.say_if_interrupted(kRemovalStays);
  std::string successor;
  const Result<bool> is_gone = client.poll({kRemovalWait, 5ms, 500ms}, [&]() -> Result<bool> {
    const auto list = client.ask<admin::RouteList>(request::kRoutes);
    if (!list.ok()) return list.error();
    const admin::RouteRow* const row = cli::find_row(list.value(), command.subject);
    successor = row == nullptr ? "" : row->backend;
    if (row == nullptr || row->state == admin::RouteState::kRemoving) return row == nullptr;
    if (!is_handed_over(*row, former)) return Error{cli::kExitFailed, kClaimedAgain};
    return row->state != admin::RouteState::kAdding;
  });
  if (!is_gone.ok()) return cli::failed(is_gone.error());
  if (is_gone.value()) return cli::route_removed(command, client.format.json, successor);
  return cli::failed(cli::kExitTemporary, "the route is removed, but HAProxy still has it; run `shoal doctor`");
}

/// Waits until every proxy has dropped the route, or has given it to a task that was waiting for it.
cli::Outcome await_removal_in_cluster(const cli::RoutesOptions& command, const std::set<std::string>& former,
                                      Client& client) {
  client.host.say_if_interrupted(kRemovalStays);
  cli::Outcome out;
  static_cast<void>(client.poll({kRemovalWait, 50ms, 500ms, {}, 2}, [&] {
    const Result<admin::ClusterReport> report = client.reports(std::string(admin::kAskRoute) + command.subject);
    if (auto failure = cli::failure_without_proxy(report)) {
      out = *std::move(failure);
      return true;
    }
    std::string behind;
    std::string successor;
    for (const admin::SidecarReport& sidecar : report.value().sidecars) {
      const admin::RouteRow* const row = sidecar.routes.empty() ? nullptr : &sidecar.routes.front();
      const bool has_successor = row != nullptr && is_handed_over(*row, former);
      if (sidecar.needs_route && !has_successor) {
        out = cli::failed(cli::kExitFailed, kClaimedAgain);
        return true;
      }
      if (has_successor) successor = row->backend;
      if (row == nullptr || (has_successor && row->state != admin::RouteState::kAdding)) continue;
      behind += (behind.empty() ? "" : ", ") + plain_text(sidecar.name);
    }
    out = behind.empty() ? cli::route_removed(command, client.format.json, successor)
                         : cli::failed(cli::kExitTemporary, "the route is removed, but HAProxy still has it at " +
                                                                behind + "; run `shoal doctor`");
    cli::name_unasked(report.value(),
                      "warning: a proxy copies the removal from the others, but it is not confirmed by ", out);
    return behind.empty();
  }));
  return out;
}

/// Checks with every proxy before removing the route, because a task that still needs the route may be known to only
/// one proxy. A proxy that is unreachable or has just started learns of the removal from its peers.
cli::Outcome remove_route_in_cluster(const cli::RoutesOptions& command, Client& client) {
  std::set<std::string> former;
  admin::RouteRow removed;
  for (const bool removes : {false, true}) {
    const Result<admin::ClusterReport> report =
        client.reports(std::string(removes ? admin::kAskRemoval : admin::kAskRoute) + command.subject);
    if (auto failure = cli::failure_without_proxy(report)) return *std::move(failure);
    // A proxy refuses the removal if it has already learned of it from a peer, and has handed the route over.
    bool has_successor = false;
    for (const admin::SidecarReport& sidecar : report.value().sidecars) {
      for (const admin::RouteRow& row : sidecar.routes) {
        if (!removes) former.insert(row.backend);
        if (!removes && !cli::protection_of(removed).is_protected()) removed = row;
        has_successor = has_successor || is_handed_over(row, former);
      }
    }
    const std::string refusal = admin::removal_refusal(report.value());
    if (!refusal.empty() && !has_successor) return cli::failed(cli::kExitFailed, plain_text(refusal));
  }
  cli::Outcome out = await_removal_in_cluster(command, former, client);
  follow_removal(removed, client, out);
  return out;
}

cli::Outcome list_routes_in_cluster(const cli::RoutesOptions& command, Client& client) {
  Result<admin::ClusterReport> report = client.reports(std::string(admin::kAskRoutes));
  if (auto failure = cli::failure_without_proxy(report)) return *std::move(failure);
  cli::Outcome out = cli::show_routes(command, client.format.json, {std::move(report->routes)});
  if (const std::vector<std::string>& disputed = report->disputed; !disputed.empty()) {
    out.errors.push_back("warning: the proxies disagree about " + plain_text(disputed.front()) +
                         (disputed.size() > 1 ? " and " + std::to_string(disputed.size() - 1) + " more" : "") +
                         "; if that lasts, give them the same proxy.routes, proxy.domains and version of shoal");
  }
  cli::name_unasked(report.value(), "warning: this list is without ", out);
  return out;
}

}  // namespace

cli::Outcome run_routes(const cli::RoutesOptions& command, Client& client) {
  if (auto failure = client.connect()) return *std::move(failure);
  if (client.has_observer) {
    return command.removes ? remove_route_in_cluster(command, client) : list_routes_in_cluster(command, client);
  }
  auto list = client.ask<admin::RouteList>(request::kRoutes);
  if (!list.ok()) return cli::failed(list.error());
  if (!command.removes) return cli::show_routes(command, client.format.json, std::move(list.value()));
  cli::Outcome out = remove_route(command, list.value(), client);
  if (const admin::RouteRow* const row = cli::find_row(list.value(), command.subject))
    follow_removal(*row, client, out);
  return out;
}

}  // namespace shoal::app
