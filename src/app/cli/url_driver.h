// Queries the proxies about how they would handle a host or URL, for `shoal explain`.
#pragma once

#include <string>
#include <vector>

#include "admin/servers.h"
#include "app/cli/client/client.h"

namespace shoal::app {

/// Explains `name` as a host or URL, after the caller has found no task with that name. `servers` is the server list of
/// the client's shoal.
///
/// The command succeeds only if a route matches. The catch-all route counts only if `name` has a scheme such as
/// http://, because a bare name may be a mistyped or departed task, for which scripts expect exit code 1.
[[nodiscard]] cli::Outcome explain_url(const std::string& name, Client& client,
                                       const std::vector<admin::Server>& servers);

}  // namespace shoal::app
