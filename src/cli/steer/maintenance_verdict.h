// Decides whether `shoal maint --backend` or `shoal ready --backend` has taken effect, from the reports of the sidecars
// (the shoal processes beside HAProxy), and words the result.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/maintenance.h"
#include "admin/servers.h"
#include "admin/shares.h"
#include "admin/sidecar_report.h"
#include "base/json.h"
#include "cli/outcome.h"

namespace shoal::cli {

/// Returns the failure of a command that must change nothing, or nullopt if it may proceed. `report` holds the answers
/// to a request without a wish.
[[nodiscard]] std::optional<Outcome> refuse_maintenance(const admin::MaintenanceRequest& request,
                                                        const admin::ClusterReport& report);
/// Returns the value for MaintenanceRequest::after.
[[nodiscard]] std::int64_t newest_maintenance_version(const admin::ClusterReport& report);
/// Returns true if some proxy has the backend in maintenance.
[[nodiscard]] bool is_in_maintenance(const admin::ClusterReport& report);
[[nodiscard]] bool is_in_maintenance(const admin::ShareAnswer& answer, std::string_view backend);
/// Returns true if a proxy that has answered does not have the change in its HAProxy yet.
[[nodiscard]] bool awaits_a_proxy(const admin::MaintenanceRequest& request, const admin::ClusterReport& report);

/// Returns the command's result, and adds its fields to the object that is open in `json`. `lists` holds the sidecars'
/// servers, which show whether a sidecar that cannot follow the command sends the backend any requests.
[[nodiscard]] Outcome tell_maintenance(const admin::MaintenanceRequest& request, const admin::ClusterReport& report,
                                       const std::vector<admin::SidecarServers>& lists, JsonWriter& json);

/// Returns the notes of `shoal ready --backend` about tasks that stay out of rotation.
[[nodiscard]] std::vector<std::string> notes_after_maintenance(const std::string& backend,
                                                               const std::vector<admin::Server>& servers);

/// Returns the sentence with which other commands say that a backend is in maintenance.
[[nodiscard]] std::string maintenance_note(std::string_view backend);

}  // namespace shoal::cli
