#include "status/routes/maintenance_report.h"

#include <set>

#include "config/text.h"

namespace shoal::status {
namespace {

/// Returns the backend that the user may have meant, or an empty string.
std::string similar_backend(const admin::RouteList& all, const std::string& name) {
  constexpr std::size_t kTyposMax = 2;
  std::set<std::string> backends;
  for (const admin::RouteRow& row : all.routes) {
    // The user may have written a route's host for its backend.
    if (route::host_of(row.route) == name) return row.backend;
    backends.insert(row.backend);
  }
  std::string best;
  std::size_t least = kTyposMax + 1;
  for (const std::string& backend : backends) {
    const std::size_t distance = backend.starts_with(name) ? kTyposMax : config::edit_distance(name, backend);
    if (distance >= least) continue;
    least = distance;
    best = backend;
  }
  return best;
}

}  // namespace

std::int64_t maintenance_version(const route::Router& router, const std::string& backend) {
  const route::Entry* const entry = router.table().find(route::maintenance_key(backend));
  return entry == nullptr ? 0 : entry->version;
}

bool shows_maintenance_page(const route::Router& router, std::string_view backend) {
  return router.rules().applies_options && router.facts().maintenance_of(backend).has_value();
}

admin::MaintenanceReport report_maintenance(const route::Router& router, const admin::RouteList& all,
                                            const std::string& backend) {
  admin::MaintenanceReport out{.can_show_page = router.rules().applies_options,
                               .message = router.facts().maintenance_of(backend),
                               .version = maintenance_version(router, backend),
                               .is_applied = true};
  for (const admin::RouteRow& row : all.routes) {
    if (row.backend != backend) continue;
    ++out.routes;
    if (row.state == admin::RouteState::kAdding || row.state == admin::RouteState::kRemoving) out.is_applied = false;
  }
  if (out.routes == 0) out.similar_backend = similar_backend(all, backend);
  return out;
}

void note_maintenance(const route::Router& router, std::vector<admin::Server>& servers) {
  for (admin::Server& server : servers) {
    if (server.state == admin::ServerState::kGone || !shows_maintenance_page(router, server.pool)) continue;
    const std::string rest =
        server.reason.empty() ? "undo with `shoal ready --backend " + server.pool + "`" : server.reason;
    server.reason = std::string(admin::kBackendIsInMaintenance) + "; " + rest;
    server.is_backend_in_maintenance = true;
  }
}

}  // namespace shoal::status
