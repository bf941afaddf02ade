#include "app/cli/routes_driver.h"

#include <optional>
#include <set>
#include <utility>

#include "admin/api_error.h"
#include "app/cli/cluster_reports.h"
#include "base/backoff.h"
#include "base/safe_text.h"

namespace shoal::app {
namespace {

// This is the timeout of one request, and also how long we wait for HAProxy to drop a removed route. With a much
// shorter time, a HAProxy that is merely busy or reloading would be reported as a fault.
constexpr Duration kRoutesWait = 5s;
constexpr const char* kClaimedAgain = "a task has claimed the route again";

Result<admin::RouteList> list_routes(const std::string& socket) {
  const Result<std::string> body = ask_about_routes(socket, "/v1/routes");
  if (!body.ok()) return body.error();
  admin::RouteList list;
  if (!admin::from_json(body.value(), list)) return Error{cli::kExitFailed, cli::kNoShoalAnswers};
  return list;
}

/// Returns true if the row shows that a task which was waiting for the removed route has taken it. `former` holds the
/// backends that had the route.
bool is_handed_over(const admin::RouteRow& row, const std::set<std::string>& former) {
  return row.state != admin::RouteState::kRemoving && !former.contains(row.backend);
}

cli::Outcome remove_route(const cli::RoutesOptions& command, bool json, const std::string& socket) {
  const Result<admin::RouteList> before = list_routes(socket);
  if (!before.ok()) return cli::failed(before.error().code, before.error().message);
  std::set<std::string> former;
  if (const admin::RouteRow* const row = cli::find_row(before.value(), command.subject)) former.insert(row->backend);
  const Result<std::string> removed =
      ask_about_routes(socket, "/v1/routes/remove", to_json(admin::RouteRemoval{command.subject}));
  if (!removed.ok()) return cli::failed(removed.error().code, removed.error().message);
  const Instant deadline = time_now() + kRoutesWait;
  for (DoublingWait pause(5ms, 500ms); time_now() < deadline; pause_command(pause.take())) {
    const Result<admin::RouteList> list = list_routes(socket);
    if (!list.ok()) return cli::failed(list.error().code, list.error().message);
    const admin::RouteRow* const row = cli::find_row(list.value(), command.subject);
    if (row == nullptr) return cli::route_removed(command, json);
    if (row->state == admin::RouteState::kRemoving) continue;
    if (!is_handed_over(*row, former)) return cli::failed(cli::kExitFailed, kClaimedAgain);
    if (row->state != admin::RouteState::kAdding) return cli::route_removed(command, json, row->backend);
  }
  return cli::failed(cli::kExitTemporary, "the route is removed, but HAProxy still has it; run `shoal doctor`");
}

/// Waits until every proxy has dropped the route, or has given it to a task that was waiting for it.
cli::Outcome await_removal_in_cluster(const cli::RoutesOptions& command, bool json, const std::string& socket,
                                      const std::set<std::string>& former) {
  const Instant deadline = time_now() + kRoutesWait;
  for (DoublingWait pause(50ms, 500ms);; pause_command(pause.take())) {
    // Check the deadline before the query rather than after it. An unresponsive sidecar can make the first query
    // outlast kRoutesWait, and the other proxies should still be polled a second time.
    const bool is_last = time_now() >= deadline;
    const Result<admin::ClusterReport> report = ask_sidecars(socket, std::string(admin::kAskRoute) + command.subject);
    if (auto failure = cli::failure_without_proxy(report)) return *std::move(failure);
    std::string behind;
    std::string successor;
    for (const admin::SidecarReport& sidecar : report.value().sidecars) {
      const admin::RouteRow* const row = sidecar.routes.empty() ? nullptr : &sidecar.routes.front();
      const bool has_successor = row != nullptr && is_handed_over(*row, former);
      if (sidecar.needs_route && !has_successor) return cli::failed(cli::kExitFailed, kClaimedAgain);
      if (has_successor) successor = row->backend;
      if (row == nullptr || (has_successor && row->state != admin::RouteState::kAdding)) continue;
      behind += (behind.empty() ? "" : ", ") + plain_text(sidecar.name);
    }
    if (!behind.empty() && !is_last) continue;
    cli::Outcome out = behind.empty()
                           ? cli::route_removed(command, json, successor)
                           : cli::failed(cli::kExitTemporary, "the route is removed, but HAProxy still has it at " +
                                                                  behind + "; run `shoal doctor`");
    cli::name_unasked(report.value(),
                      "warning: a proxy copies the removal from the others, but it is not confirmed by ", out);
    return out;
  }
}

/// Checks with every proxy before removing the route, because a task that still needs the route may be known to only
/// one proxy. A proxy that is unreachable or has just started learns of the removal from its peers.
cli::Outcome remove_route_in_cluster(const cli::RoutesOptions& command, bool json, const std::string& socket) {
  std::set<std::string> former;
  for (const bool removes : {false, true}) {
    const Result<admin::ClusterReport> report =
        ask_sidecars(socket, std::string(removes ? admin::kAskRemoval : admin::kAskRoute) + command.subject);
    if (auto failure = cli::failure_without_proxy(report)) return *std::move(failure);
    // A proxy refuses the removal if it has already learned of it from a peer, and has handed the route over.
    bool has_successor = false;
    for (const admin::SidecarReport& sidecar : report.value().sidecars) {
      for (const admin::RouteRow& row : sidecar.routes) {
        if (!removes) former.insert(row.backend);
        has_successor = has_successor || is_handed_over(row, former);
      }
    }
    const std::string refusal = admin::removal_refusal(report.value());
    if (!refusal.empty() && !has_successor) return cli::failed(cli::kExitFailed, plain_text(refusal));
  }
  return await_removal_in_cluster(command, json, socket, former);
}

}  // namespace

Result<std::string> ask_about_routes(const std::string& socket, admin::ApiPath path, std::string_view body) {
  Result<cli::ControlReply> reply = ask_control(socket, path, body, 0, kRoutesWait);
  if (!reply.ok()) return Error{exit_code_without_reply(reply.error()), reply.error().message};
  if (reply->status == 200) return std::move(reply->body);
  if (reply->status == 404)
    return Error{cli::kExitFailed, "the running shoal is too old for this question about routes; ask a newer one"};
  return Error{
      cli::kExitFailed,
      plain_text(
          std::optional(admin::error_from_json(reply->status, reply->body).message).value_or(cli::kNoShoalAnswers))};
}

cli::Outcome run_routes(const cli::RoutesOptions& command, bool json, const config::Loaded& loaded) {
  const ControlChoice choice = choose_control_socket(loaded, true);
  if (choice.failure) return *choice.failure;
  if (command.removes) return remove_route(command, json, choice.socket);
  Result<admin::RouteList> list = list_routes(choice.socket);
  if (!list.ok()) return cli::failed(list.error().code, list.error().message);
  return cli::show_routes(command, json, std::move(list.value()));
}

cli::Outcome run_routes_in_cluster(const cli::RoutesOptions& command, bool json, const std::string& observer_socket) {
  if (command.removes) return remove_route_in_cluster(command, json, observer_socket);
  Result<admin::ClusterReport> report = ask_sidecars(observer_socket, admin::kAskRoutes);
  if (auto failure = cli::failure_without_proxy(report)) return *std::move(failure);
  cli::Outcome out = cli::show_routes(command, json, {std::move(report->routes)});
  if (const std::vector<std::string>& disputed = report->disputed; !disputed.empty()) {
    out.errors.push_back("warning: the proxies disagree about " + plain_text(disputed.front()) +
                         (disputed.size() > 1 ? " and " + std::to_string(disputed.size() - 1) + " more" : "") +
                         "; if that lasts, give them the same proxy.routes, proxy.domains and version of shoal");
  }
  cli::name_unasked(report.value(), "warning: this list is without ", out);
  return out;
}

std::vector<admin::RouteRow> routes_at(const std::string& socket) {
  Result<admin::RouteList> list = list_routes(socket);
  return list.ok() ? std::move(list->routes) : std::vector<admin::RouteRow>();
}

}  // namespace shoal::app
