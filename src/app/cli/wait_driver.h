// `shoal wait`, and the wait of `shoal drain --wait`: looks at all sidecars until the goal holds or the time is over.
#pragma once

#include <string>

#include "app/cli/control_exchange.h"
#include "base/json.h"
#include "cli/wait_verdict.h"

namespace shoal::app {

/// Adds the result to `out`: as text, or with -o json as members of the open object of `json`. When the shoal at
/// `socket` goes away, one is chosen anew. A `timeout` of zero stands for the default.
void wait_for_goal(Duration timeout, const config::Loaded& loaded, const std::string& socket, const cli::WaitGoal& goal,
                   JsonWriter& json, cli::Outcome& out);

}  // namespace shoal::app
