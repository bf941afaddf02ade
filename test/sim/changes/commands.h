// Runs the real cores of `shoal deploy` and `shoal renew` in a World, as their drivers in src/app/cli do in a cluster.
#pragma once

#include <optional>
#include <string>

#include "sim/changes/world.h"

namespace shoal::test::changes {

/// A Report is what the command has told its user, and when it has let go of the old version.
struct Report {
  int exit_code = 0;
  std::string message;
  bool blames_new = false;  // True if it calls the new version failed.
  // These two say whether each version gets requests, if the command has said so.
  std::optional<bool> new_serves;
  std::optional<bool> old_serves;
  Instant gave_up_old_at = kNever;
  bool is_sidecar_away = false;
};

[[nodiscard]] Report run_command(World& world);

}  // namespace shoal::test::changes
