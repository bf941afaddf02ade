// What may change while the program runs. On SIGHUP the settings file is read anew: a setting whose row has `reload` is
// taken over, all else is named and waits for a restart.
#pragma once

#include <string>
#include <vector>

#include "config/load.h"

namespace shoal::config {

/// It is taken over from the file on SIGHUP.
[[nodiscard]] bool can_change(const Setting& setting);

/// A list that says who may join is gone, or has lost an entry.
struct RemovedRule {
  std::string key;
  std::string before;  // As TOML.
  std::string now;     // As TOML, or what holds without the setting.
};

/// Keys, as they stand in a file, whose values differ.
struct Changes {
  std::vector<std::string> taken;
  std::vector<std::string> waiting;  // For a restart.
  std::vector<RemovedRule> removed_rules;
};

/// Takes what can change out of `anew` into `in_force`, which keeps all else. What waited before is told again.
/// REQUIRES: both without errors, and of the same role.
[[nodiscard]] Changes take_changes(const Loaded& anew, Loaded& in_force);

}  // namespace shoal::config
