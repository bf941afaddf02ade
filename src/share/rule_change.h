// Applies a command's change to a backend's traffic-splitting rule, using what the sidecars beside HAProxy know about
// the backend's tasks (service instances).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "share/rule.h"

namespace shoal::share {

struct RuleFacts {
  std::vector<Share> without_tasks;
  std::optional<Share> previous;  // This version had 100% before the version that currently has 100%.
};

/// Copies the percentages in `change` into `rule`. If that reduces a version from 100% to, say, 90%, the other 10%
/// normally go to `facts.previous`. If the rule is full, its oldest 0% shares that have no tasks are dropped to make
/// room. Returns an error message, or an empty string on success.
[[nodiscard]] std::string apply_change(Rule& rule, const Rule& change, const RuleFacts& facts);

}  // namespace shoal::share
