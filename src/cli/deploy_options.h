// The options of `shoal deploy`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "cli/rollout_options.h"

namespace shoal::cli {

/// The backend, the new version's tag and --timeout are those of the base, whether or not there is a rollout.
struct DeployOptions : RolloutOptions {
  std::uint32_t count = 0;           // This is zero unless --count was given.
  std::vector<std::string> command;  // This starts the new tasks. If it is empty, somebody else does.
  bool has_steps = false;
  bool has_judging_flag = false;  // A flag was given that only has a meaning with --steps.
  bool keeps_old = false;
  bool rolls_back = false;

  /// Returns how long the new tasks may take to start, and the old ones to stop.
  [[nodiscard]] Duration longest_wait() const { return timeout > Duration{} ? timeout : Duration(5min); }
};

}  // namespace shoal::cli
