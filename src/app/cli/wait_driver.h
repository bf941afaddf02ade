// `shoal wait`, and the wait of `shoal drain --wait`: looks at all sidecars until the goal holds or the time is over.
#pragma once

#include <functional>
#include <span>
#include <string>

#include "app/cli/control_exchange.h"
#include "app/cli/local_tasks.h"
#include "base/json.h"
#include "cli/wait_verdict.h"

namespace shoal::app {

struct WaitExtras {
  /// These tasks ran on this host before any was told to stop. The wait can see their processes exit.
  std::span<const LocalTask> local_tasks{};
  /// If this is set, it is called between looks, and ends the wait by returning false.
  std::function<bool()> goes_on{};
};

/// Adds the result to `out`: as text, or with -o json as members of the open object of `json`. When the shoal at
/// `socket` goes away, one is chosen anew. A `timeout` of zero stands for the default.
void wait_for_goal(Duration timeout, const config::Loaded& loaded, const std::string& socket, const cli::WaitGoal& goal,
                   JsonWriter& json, cli::Outcome& out, const WaitExtras& extras = {});

}  // namespace shoal::app
