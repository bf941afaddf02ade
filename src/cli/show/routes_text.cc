#include "cli/show/routes_text.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/safe_text.h"
#include "base/utc.h"
#include "cli/control_text.h"
#include "route/route.h"
#include "route/url.h"

namespace shoal::cli {
namespace {

std::string options_cell(const admin::RouteRow& row) {
  std::string out;
  for (const std::string& option : row.options) {
    const bool has_space = option.find(' ') != std::string::npos;
    out.append(out.empty() ? "" : " ").append(has_space ? "'" + option + "'" : option);
  }
  return out.empty() ? "-" : plain_text(out) + (row.ignores_options ? " (not applied)" : "");
}

std::string routes_text(const admin::RouteList& list) {
  constexpr std::size_t kDateSize = 10;
  std::vector<std::vector<std::string>> rows = {{"ROUTE", "BACKEND", "TASKS", "STATE", "FROM", "CERTIFICATE"}};
  for (const admin::RouteRow& row : list.routes) {
    const FixedString<19> until = utc_text(row.certificate_expires_ms.value_or(0) / 1000, '-', ' ');
    rows.push_back({plain_text(row.route) + (row.strip_prefix ? " (stripped)" : ""), plain_text(row.backend),
                    std::to_string(row.tasks), plain_text(row.state.text()), plain_text(row.source),
                    !row.certificate_expires_ms ? "-"
                    : row.certificate_state     ? plain_text(*row.certificate_state)
                                                : "until " + std::string(until.view().substr(0, kDateSize))});
  }
  const auto has_options = [](const admin::RouteRow& row) { return !row.options.empty(); };
  if (std::any_of(list.routes.begin(), list.routes.end(), has_options)) {
    rows.front().emplace_back("OPTIONS");
    for (std::size_t i = 0; i < list.routes.size(); ++i) rows[i + 1].push_back(options_cell(list.routes[i]));
  }
  return columns(rows);
}

/// Adds to `out` the route that the URL takes, and to `notes` the better routes that need a header. `subject` may also
/// be the name of a route with conditions.
void find_route_of(const std::string& subject, const admin::RouteList& list, admin::RouteList& out,
                   std::vector<std::string>& notes) {
  std::string name;
  if (route::parse_route(subject, name).empty() && name.ends_with(']')) {
    if (const admin::RouteRow* const row = find_row(list, name)) return out.routes.push_back(*row);
  }
  route::Url url;
  const bool is_url = route::parse_url(subject, url).empty();
  for (const std::string& route : route::routes_matching(is_url ? url.host + url.path : subject)) {
    for (const admin::RouteRow& row : list.routes) {
      if (!row.route.starts_with(route) || route::without_headers(row.route) != route) continue;
      row.route == route ? out.routes.push_back(row) : notes.push_back("note: " + plain_text(header_route_note(row)));
    }
    if (!out.routes.empty()) return;
  }
}

}  // namespace

const admin::RouteRow* find_row(const admin::RouteList& list, std::string_view route) {
  const auto found = std::find_if(list.routes.begin(), list.routes.end(),
                                  [route](const admin::RouteRow& row) { return row.route == route; });
  return found == list.routes.end() ? nullptr : &*found;
}

std::string header_route_note(const admin::RouteRow& row) {
  std::string headers;
  for (std::string header : route::headers_of(row.route)) {
    headers.append(headers.empty() ? "`" : " and `").append(header.insert(header.find(':') + 1, " ")).append("`");
  }
  return "a request with " + headers + " takes the route " + row.route + " to the backend " + row.backend;
}

Outcome show_routes(const RoutesOptions& command, bool json, admin::RouteList list) {
  Outcome out;
  if (!command.subject.empty()) {
    admin::RouteList taken;
    find_route_of(command.subject, list, taken, out.errors);
    if (taken.routes.empty()) {
      out.exit_code = kExitFailed;
      out.errors.emplace_back("no route matches; the proxy answers 404, and `shoal explain URL` says why");
    }
    list = std::move(taken);
  }
  if (json || out.exit_code == 0) out.out = json ? to_json(list) + "\n" : routes_text(list);
  return out;
}

Outcome route_removed(const RoutesOptions& command, bool json, const std::string& successor) {
  if (successor.empty()) return {0, json ? "{}\n" : "removed " + command.subject + "\n", {}};
  if (!json) return {0, "removed " + command.subject + "; the backend " + plain_text(successor) + " has it now\n", {}};
  std::string text;
  JsonWriter writer(text);
  writer.begin_object();
  writer.text("backend", successor);
  writer.end_object();
  return {0, text + "\n", {}};
}

void name_unasked(const admin::ClusterReport& report, const std::string& lead, Outcome& out) {
  for (const admin::SidecarReport& sidecar : report.sidecars) {
    if (!sidecar.error.empty()) out.errors.push_back(lead + plain_text(sidecar.name + ": " + sidecar.error));
  }
  if (!report.etcd_error.empty()) out.errors.push_back("warning: " + plain_text(report.etcd_error));
}

std::optional<Outcome> failure_without_proxy(const Result<admin::ClusterReport>& report) {
  if (!report.ok()) return failed(report.error());
  Outcome out{kExitFailed, {}, {}};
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

}  // namespace shoal::cli
