// Defines the options of `shoal deploy`, which replaces a backend's tasks (application instances) with new ones.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "cli/rollout/rollout_options.h"

namespace shoal::cli {

/// The backend, the new version's tag and --timeout are inherited from RolloutOptions. They apply even without a
/// gradual rollout (--steps).
struct DeployOptions : RolloutOptions {
  std::uint32_t count = 0;            // This is zero unless --count was given.
  std::vector<std::string> command;   // This command starts the new tasks. If it is empty, they are started externally.
  std::optional<Duration> probation;  // The driver fills this in from worker.probation unless --probation was given.
  bool has_steps = false;
  bool has_judging_flag = false;  // This is true if a flag was given that applies only with --steps.
  bool keeps_old = false;
  bool rolls_back = false;

  /// Returns how long the new tasks may take to start, and the old ones to stop.
  [[nodiscard]] Duration longest_wait() const { return timeout > Duration{} ? timeout : Duration(5min); }
};

}  // namespace shoal::cli
