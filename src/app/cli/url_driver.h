// Asks the proxies about a host or URL, for `shoal explain`.
#pragma once

#include <string>
#include <vector>

#include "admin/servers.h"
#include "app/cli/control_client.h"

namespace shoal::app {

/// `name` is no task's. `servers` are those of the shoal at `socket`.
///
/// A name without a scheme may be a task that is gone or mistyped, and scripts rely on the exit code 1 for that. So the
/// command succeeds only if a route matches, and the default route counts only for a name with a scheme.
[[nodiscard]] cli::Outcome explain_url(const std::string& name, const ControlClient& client, const std::string& socket,
                                       const std::vector<admin::Server>& servers);

}  // namespace shoal::app
