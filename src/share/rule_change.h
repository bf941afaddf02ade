// What a command makes of the rule in force, given what the sidecars know of its tasks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "share/rule.h"

namespace shoal::share {

struct RuleFacts {
  std::vector<Share> without_tasks;
  std::optional<Share> previous;  // Had 100% before the present share of 100%.
};

/// As change_rule. What the share of 100% gives up returns to the previous one. Where the rule is full, its oldest
/// shares of 0% without tasks make room.
[[nodiscard]] std::string apply_change(Rule& rule, const Rule& change, const RuleFacts& facts);

}  // namespace shoal::share
