// Implements `shoal wait` and `shoal drain --wait` by polling all sidecars until the tasks reach the desired state or
// the timeout expires.
#pragma once

#include <functional>
#include <span>
#include <string>

#include "app/cli/client/client.h"
#include "app/cli/client/local_tasks.h"
#include "base/json.h"
#include "cli/wait/wait_verdict.h"

namespace shoal::app {

struct WaitExtras {
  /// This lists the tasks on this host, collected before any were told to stop, so that the wait can watch their
  /// processes exit.
  std::span<const LocalTask> local_tasks{};
  /// If this callback is set, it runs before each poll.
  std::function<void()> before_poll{};
};

/// Waits for `goal`. Appends the result as text to `out`, and as fields to the object that is open in `json`. If the
/// client's shoal exits, another local shoal is chosen. A `timeout` of zero selects the default.
void wait_for_goal(Client& client, Duration timeout, const cli::WaitGoal& goal, JsonWriter& json, cli::Outcome& out,
                   const WaitExtras& extras = {});

}  // namespace shoal::app
