// Applies changed settings when SIGHUP makes shoal reread its settings file. A setting takes effect at once if its
// entry in the settings table has a `reload` function. Other changes are reported, and need a restart.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/load.h"

namespace shoal::config {

/// Returns true if the setting can be reloaded on SIGHUP.
[[nodiscard]] bool can_change(const Setting& setting);

/// A RemovedRule records that a reload removed an access restriction, such as gossip.allow, or an entry from its list.
struct RemovedRule {
  std::string key;
  std::string before;  // This is the old value, as TOML.
  std::string now;     // This is the new value as TOML or, if the setting was removed, a description of the default.
};

/// This stands for a key in Changes::taken if the variables that the worker inherits have changed.
inline constexpr std::string_view kUnitVariables = "the unit's variables";

/// Changes lists the TOML keys of the settings whose values have changed.
struct Changes {
  std::vector<std::string> taken;
  std::vector<std::string> waiting;  // These changes need a restart.
  // These are the waiting changes that fail a reload. They leave out the settings of other roles, because the units
  // share a file of variables, and defaults, which may follow the host's addresses.
  std::vector<std::string> for_restart;
  std::vector<RemovedRule> removed_rules;
};

/// Copies the reloadable settings from `anew` into `in_force`, and leaves the others alone. A change that needs a
/// restart is therefore reported again on every call. haproxy.prefer names a tag from node.tags, which cannot be
/// reloaded, so naming a newly added tag needs a restart too. REQUIRES: both configurations have the same role and no
/// errors. With a `section`, such as "worker.", only the keys that begin with it are copied.
[[nodiscard]] Changes take_changes(const Loaded& anew, Loaded& in_force, std::string_view section = {});

}  // namespace shoal::config
