// Formats the verdicts about services, for `shoal status`, `shoal servers` and `shoal explain`.
#pragma once

#include <string>
#include <vector>

#include "admin/services.h"
#include "cli/control_text.h"

namespace shoal::cli {

[[nodiscard]] Tone tone_of_service(const admin::Service& service);

/// Returns, for example, "shop has been down for 2m5s: it has no task".
[[nodiscard]] std::string verdict_text(const admin::Service& service, bool has_colours);

/// Returns a table of the services that are not serving, after an empty line, or nothing if there are none.
[[nodiscard]] std::string ill_services_text(const std::vector<admin::Service>& services, bool has_colours);

}  // namespace shoal::cli
