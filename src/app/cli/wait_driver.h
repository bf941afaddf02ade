// Implements `shoal wait` and `shoal drain --wait` by polling all sidecars until the tasks reach the desired state or
// the timeout expires.
#pragma once

#include <functional>
#include <span>
#include <string>

#include "app/cli/control_exchange.h"
#include "app/cli/local_tasks.h"
#include "base/json.h"
#include "cli/wait/wait_verdict.h"

namespace shoal::app {

struct WaitExtras {
  /// This lists the tasks on this host, collected before any were told to stop, so that the wait can watch their
  /// processes exit.
  std::span<const LocalTask> local_tasks{};
  /// If set, this callback runs between polls, and cancels the wait by returning false.
  std::function<bool()> should_continue{};
};

/// Waits for `goal`. Appends the result as text to `out`, and as fields to the object that is open in `json`. If the
/// shoal at `socket` exits, another local shoal is chosen. A `timeout` of zero selects the default.
void wait_for_goal(Duration timeout, const config::Loaded& loaded, const std::string& socket, const cli::WaitGoal& goal,
                   JsonWriter& json, cli::Outcome& out, const WaitExtras& extras = {});

}  // namespace shoal::app
