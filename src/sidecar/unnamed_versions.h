// The versions among the tasks that a backend's rule does not name.
#pragma once

#include <optional>

#include "share/rule.h"
#include "sidecar/core.h"

namespace shoal::sidecar {

/// The version that had 100% before the present share of 100%, if others stand by beside it.
[[nodiscard]] std::optional<share::Share> previous_version(const Core& core, const BackendRule& rule);

/// A partial share that has lapsed becomes 0%. One of 100% is dropped, or where an older version has to stay on
/// standby, goes to the successors.
[[nodiscard]] share::Rule without_lapsed_share(const Core& core, const BackendRule& rule);

}  // namespace shoal::sidecar
