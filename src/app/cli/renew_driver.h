// Runs `shoal renew`, which makes tasks replace their workers (the user's servers) with new processes. Except with
// --reload, it first checks that every reachable task can do so. It then renews the tasks one at a time, and
// stops as soon as any task that it has changed goes wrong.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "app/cli/client/client.h"
#include "base/time.h"
#include "cli/outcome.h"
#include "cli/renew/renew_text.h"

namespace shoal::app {

struct RenewRun {
  // The timeout applies to each task separately. If it is zero, the command waits as long as the task's own timeouts
  // allow, and at least ten minutes.
  Duration timeout{};
  // `are_named` is true if the user listed the tasks by name. A stopping task then counts as a failure instead of being
  // skipped.
  bool are_named = false;
  bool is_reload = false;
  // The command assumes this worker.probation when it checks that its token will last.
  Duration probation{};
  // When systemd runs a reload, this is where the unit's WorkingDirectory leads now. Otherwise it is empty.
  std::string unit_directory{};
  // In a service manager's reload, these are the variables of the task's unit. See admin::RenewRequest::variables.
  std::optional<std::string> variables{};
};

/// Prints a line for each step, unless the format is JSON.
[[nodiscard]] cli::Outcome run_renew(Client& client, const RenewRun& run, std::vector<cli::TaskRenewal> tasks);

}  // namespace shoal::app
