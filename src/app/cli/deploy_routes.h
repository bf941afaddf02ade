// Makes the requests with which `shoal deploy` takes back the routes of a failed deployment.
#pragma once

#include <string>
#include <vector>

#include "app/cli/client/client.h"
#include "cli/deploy/route_watch.h"

namespace shoal::app {

/// Tells `watch` which routes exist. Does nothing if some proxy cannot be asked, and no route is removed later then.
void note_first_routes(Client& client, cli::RouteWatch& watch);
/// Removes the routes that the deployment has added, unless its version has served. Returns the notes for the user.
[[nodiscard]] std::vector<std::string> remove_added_routes(Client& client, const cli::RouteWatch& watch);

}  // namespace shoal::app
