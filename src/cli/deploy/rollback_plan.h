// Decides how `shoal deploy --rollback` changes a backend's rule, which gives each version a share of the requests.
#pragma once

#include <set>
#include <string>

#include "base/result.h"
#include "cli/deploy/deploy_tasks.h"
#include "share/rule.h"
#include "share/rule_memory.h"

namespace shoal::cli {

/// Returns what the sidecars remember about the backend's versions. The result is empty if they have sent nothing.
[[nodiscard]] share::RuleMemory memory_of(const admin::ShareAnswer& answer);

/// Returns the shares to change. The last entry gives 0% to the version being rolled back. That version is the canary
/// (a version with more than 0% and less than 100%) if there is one, and otherwise the version with 100%. A rollback
/// never switches to a version that the rule has set to 0%, so a second rollback does not undo the first.
[[nodiscard]] Result<share::Rule> plan_rollback(const DeploySnapshot& snapshot, const std::string& backend);

/// Returns the other backends in which the tasks of `backend` with this version get requests. A rollback does not
/// change those.
[[nodiscard]] std::set<std::string> other_backends_of(const DeploySnapshot& snapshot, const std::string& backend,
                                                      const share::Share& version);

}  // namespace shoal::cli
