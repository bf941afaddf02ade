// `shoal wait`, and the wait of `shoal drain --wait`: looks at all sidecars until the goal holds or the time is over.
#pragma once

#include <string>

#include "app/cli/control_exchange.h"
#include "app/cli/wait_verdict.h"
#include "base/json.h"
#include "config/cli.h"

namespace shoal::app {

/// Adds the result to `out`: as text, or with -o json as members of the open object of `json`. When the shoal at
/// `socket` goes away, one is chosen anew.
void wait_for_goal(const config::Command& command, const config::Loaded& loaded, const std::string& socket,
                   const WaitGoal& goal, JsonWriter& json, ControlOutcome& out);

[[nodiscard]] ControlOutcome run_wait(const config::Command& command, const config::Loaded& loaded);

}  // namespace shoal::app
