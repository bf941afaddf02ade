// Decides which shares `shoal deploy --rollback` sets.
#pragma once

#include <string>

#include "base/result.h"
#include "cli/deploy_tasks.h"
#include "share/rule.h"

namespace shoal::cli {

/// Returns the change to the backend's rule, whose last share is the version that is rolled back. That is a canary if
/// there is one, or else the version with 100%. A rollback never returns to a version with a share of 0%, so a second
/// one does not undo the first.
[[nodiscard]] Result<share::Rule> plan_rollback(const DeployLook& look, const std::string& backend);

}  // namespace shoal::cli
