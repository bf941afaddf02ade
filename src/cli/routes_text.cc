#include "cli/routes_text.h"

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
  return columns(rows);
}

}  // namespace

const admin::RouteRow* find_row(const admin::RouteList& list, std::string_view route) {
  const auto found = std::find_if(list.routes.begin(), list.routes.end(),
                                  [route](const admin::RouteRow& row) { return row.route == route; });
  return found == list.routes.end() ? nullptr : &*found;
}

Outcome show_routes(const RoutesOptions& command, bool json, admin::RouteList list) {
  Outcome out;
  if (!command.subject.empty()) {
    route::Url url;
    const bool is_url = route::parse_url(command.subject, url).empty();
    admin::RouteList taken;
    for (const std::string& route : route::routes_matching(is_url ? url.host + url.path : command.subject)) {
      const admin::RouteRow* const row = taken.routes.empty() ? find_row(list, route) : nullptr;
      if (row != nullptr) taken.routes.push_back(*row);
    }
    if (taken.routes.empty())
      out = failed(kExitFailed, "no route matches; the proxy answers 404, and `shoal explain URL` says why");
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
  if (!report.ok()) return failed(report.error().code, report.error().message);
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
