#include "app/cli/routes_command.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "app/cli/cluster_reports.h"
#include "app/cli/control_text.h"
#include "base/backoff.h"
#include "base/utc.h"
#include "route/route.h"

namespace shoal::app {
namespace {

constexpr Duration kRoutesWait = 5s;
constexpr const char* kClaimedAgain = "a task has claimed the route again";

/// The error's code is the command's exit code.
Result<std::string> ask_about_routes(const std::string& socket, admin::Operation operation,
                                     std::string_view body = {}) {
  Result<ControlReply> reply = ask_control(socket, admin::route_of(operation), body, 0, kRoutesWait);
  if (!reply.ok()) return Error{exit_code_without_reply(reply.error()), reply.error().message};
  if (reply->status == 200) return std::move(reply->body);
  if (reply->status == 404) return Error{kExitFailed, "the running shoal is too old for routes; ask a newer one"};
  return Error{kExitFailed, plain_text(admin::error_from_json(reply->body).value_or(kNoShoalAnswers))};
}

Result<admin::RouteList> list_routes(const std::string& socket) {
  const Result<std::string> body = ask_about_routes(socket, admin::Operation::kRoutes);
  if (!body.ok()) return body.error();
  admin::RouteList list;
  if (!admin::from_json(body.value(), list)) return Error{kExitFailed, kNoShoalAnswers};
  return list;
}

const admin::RouteRow* find_row(const admin::RouteList& list, std::string_view route) {
  const auto found = std::find_if(list.routes.begin(), list.routes.end(),
                                  [route](const admin::RouteRow& row) { return row.route == route; });
  return found == list.routes.end() ? nullptr : &*found;
}

std::string routes_text(const admin::RouteList& list) {
  constexpr std::size_t kDateSize = 10;
  std::vector<std::vector<std::string>> rows = {{"ROUTE", "BACKEND", "TASKS", "STATE", "FROM", "CERTIFICATE"}};
  for (const admin::RouteRow& row : list.routes) {
    const FixedString<19> until = utc_text(row.certificate_expires_ms.value_or(0) / 1000, '-', ' ');
    rows.push_back({plain_text(row.route) + (row.strip_prefix ? " (stripped)" : ""), plain_text(row.backend),
                    std::to_string(row.tasks), plain_text(row.state.text()), plain_text(row.source),
                    row.certificate_expires_ms ? "until " + std::string(until.view().substr(0, kDateSize)) : "-"});
  }
  return columns(rows);
}

ControlOutcome route_removed(const config::Command& command) {
  return {0, command.json ? "{}\n" : "removed " + command.subject + "\n", {}};
}

ControlOutcome remove_route(const config::Command& command, const std::string& socket) {
  const Result<std::string> removed =
      ask_about_routes(socket, admin::Operation::kRouteRemove, to_json(admin::RouteRemoval{command.subject}));
  if (!removed.ok()) return failed(removed.error().code, removed.error().message);
  const Instant deadline = time_now() + kRoutesWait;
  for (DoublingWait pause(5ms, 500ms); time_now() < deadline; pause_command(pause.take())) {
    const Result<admin::RouteList> list = list_routes(socket);
    if (!list.ok()) return failed(list.error().code, list.error().message);
    const admin::RouteRow* const row = find_row(list.value(), command.subject);
    if (row == nullptr) return route_removed(command);
    if (row->state != admin::RouteState::kRemoving) return failed(kExitFailed, kClaimedAgain);
  }
  return failed(kExitTemporary, "the route is removed, but HAProxy still has it; run `shoal doctor`");
}

ControlOutcome show_routes(const config::Command& command, admin::RouteList list) {
  ControlOutcome out;
  if (!command.subject.empty()) {
    admin::RouteList taken;
    for (const std::string& route : route::routes_matching(command.subject)) {
      const admin::RouteRow* const row = taken.routes.empty() ? find_row(list, route) : nullptr;
      if (row != nullptr) taken.routes.push_back(*row);
    }
    if (taken.routes.empty()) out = failed(kExitFailed, "no route matches; the proxy answers 404");
    list = std::move(taken);
  }
  if (command.json || out.exit_code == 0) out.out = command.json ? to_json(list) + "\n" : routes_text(list);
  return out;
}

/// Adds a line that begins with `lead` for each sidecar that has given no report.
void name_unasked(const admin::ClusterReport& report, const std::string& lead, ControlOutcome& out) {
  for (const admin::SidecarReport& sidecar : report.sidecars) {
    if (!sidecar.error.empty()) out.errors.push_back(lead + plain_text(sidecar.name + ": " + sidecar.error));
  }
  if (!report.etcd_error.empty()) out.errors.push_back("warning: " + plain_text(report.etcd_error));
}

/// Returns the command's outcome if no sidecar that keeps routes has answered.
std::optional<ControlOutcome> failure_without_proxy(const Result<admin::ClusterReport>& report) {
  if (!report.ok()) return failed(report.error().code, report.error().message);
  ControlOutcome out{kExitFailed, {}, {}};
  for (const admin::SidecarReport& sidecar : report.value().sidecars) {
    if (sidecar.keeps_routes) return std::nullopt;
    if (sidecar.is_silent) out.exit_code = kExitTemporary;
  }
  name_unasked(report.value(), "", out);
  out.errors.emplace_back(out.errors.empty()
                              ? "no `shoal proxy`, and no sidecar with haproxy.route_map, was found in this cluster"
                              : "no proxy could be asked");
  return out;
}

/// All proxies are asked first, because one of them may know a task that the others do not. A proxy that cannot be
/// asked, or that has just started, copies the removal from the others.
ControlOutcome remove_route_in_cluster(const config::Command& command, const std::string& socket) {
  const std::string look = std::string(admin::kAskRoute) + command.subject;
  for (const std::string& question : {look, std::string(admin::kAskRemoval) + command.subject}) {
    const Result<admin::ClusterReport> report = ask_sidecars(socket, question);
    if (auto failure = failure_without_proxy(report)) return *std::move(failure);
    const std::string refusal = admin::removal_refusal(report.value());
    if (!refusal.empty()) return failed(kExitFailed, plain_text(refusal));
  }
  const Instant deadline = time_now() + kRoutesWait;
  for (DoublingWait pause(50ms, 500ms);; pause_command(pause.take())) {
    const bool is_last = time_now() >= deadline;  // A silent sidecar can make one round outlast the whole wait.
    const Result<admin::ClusterReport> report = ask_sidecars(socket, look);
    if (auto failure = failure_without_proxy(report)) return *std::move(failure);
    std::string behind;
    for (const admin::SidecarReport& sidecar : report.value().sidecars) {
      if (sidecar.needs_route) return failed(kExitFailed, kClaimedAgain);
      if (!sidecar.routes.empty()) behind += (behind.empty() ? "" : ", ") + plain_text(sidecar.name);
    }
    if (!behind.empty() && !is_last) continue;
    ControlOutcome out = behind.empty() ? route_removed(command)
                                        : failed(kExitTemporary, "the route is removed, but HAProxy still has it at " +
                                                                     behind + "; run `shoal doctor`");
    name_unasked(report.value(), "warning: a proxy copies the removal from the others, but it is not confirmed by ",
                 out);
    return out;
  }
}

}  // namespace

ControlOutcome run_routes(const config::Command& command, const config::Loaded& loaded) {
  const ControlChoice choice = choose_control_socket(loaded, true);
  if (choice.failure) return *choice.failure;
  if (command.removes) return remove_route(command, choice.socket);
  Result<admin::RouteList> list = list_routes(choice.socket);
  if (!list.ok()) return failed(list.error().code, list.error().message);
  return show_routes(command, std::move(list.value()));
}

ControlOutcome run_routes_in_cluster(const config::Command& command, const std::string& observer_socket) {
  if (command.removes) return remove_route_in_cluster(command, observer_socket);
  Result<admin::ClusterReport> report = ask_sidecars(observer_socket, admin::kAskRoutes);
  if (auto failure = failure_without_proxy(report)) return *std::move(failure);
  ControlOutcome out = show_routes(command, {std::move(report->routes)});
  if (const std::vector<std::string>& disputed = report->disputed; !disputed.empty()) {
    out.errors.push_back("warning: the proxies disagree about " + plain_text(disputed.front()) +
                         (disputed.size() > 1 ? " and " + std::to_string(disputed.size() - 1) + " more" : "") +
                         "; if that lasts, give them the same proxy.routes and proxy.domains");
  }
  name_unasked(report.value(), "warning: this list is without ", out);
  return out;
}

std::vector<admin::RouteRow> routes_at(const std::string& socket) {
  Result<admin::RouteList> list = list_routes(socket);
  return list.ok() ? std::move(list->routes) : std::vector<admin::RouteRow>();
}

}  // namespace shoal::app
