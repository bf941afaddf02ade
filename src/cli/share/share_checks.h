// Checks a change of a backend's rule, as `shoal share` and `shoal rollout` make it, against the cluster's state. The
// results are warnings, because each of these changes can be intended, and because a rollback must never be refused.
#pragma once

#include <string>
#include <vector>

#include "admin/shares.h"
#include "share/rule.h"

namespace shoal::cli {

/// Returns the warnings that follow from the state before the change. `change` has the shares that the command sets.
[[nodiscard]] std::vector<std::string> warnings_before(const share::Rule& change, const admin::ShareAnswer& before,
                                                       const std::string& backend);

/// Returns a warning if the change has given 100% to a tag without any task, and "" otherwise. The sidecars count only
/// the tags that the rule names, so this needs their answer after the change.
[[nodiscard]] std::string unused_tag_warning(const admin::ShareAnswer& before, const admin::ShareAnswer& after,
                                             const std::string& backend);

}  // namespace shoal::cli
