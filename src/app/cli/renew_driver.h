// Runs `shoal renew`: it asks all tasks whether they can renew, and then renews one after the other.
#pragma once

#include <vector>

#include "base/time.h"
#include "cli/outcome.h"
#include "cli/renew_text.h"

namespace shoal::app {

struct RenewRun {
  cli::Format format;
  Duration timeout{};      // This limits each task's renewal.
  bool are_named = false;  // A task that is stopping is a failure if it was named, and is skipped otherwise.
  bool is_reload = false;
};

/// Prints a line for each step, unless the format is JSON.
[[nodiscard]] cli::Outcome run_renew(const RenewRun& run, std::vector<cli::TaskRenewal> tasks);

}  // namespace shoal::app
