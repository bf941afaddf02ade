// Queries the proxies about how they would handle a host or URL, for `shoal explain`.
#pragma once

#include <string>

#include "app/cli/client/client.h"
#include "app/cli/service_view.h"

namespace shoal::app {

/// Explains `name` as a host or URL, after the caller has found no task with that name.
///
/// The command succeeds only if a route matches. The catch-all route counts only if `name` has a scheme such as
/// http://, because a bare name may be a mistyped or departed task, for which scripts expect exit code 1.
[[nodiscard]] cli::Outcome explain_url(const std::string& name, Client& client, const ServiceView& view);

}  // namespace shoal::app
