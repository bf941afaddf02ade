// Picks a version to receive a backend's traffic from among the running versions that its rule does not name. A rule
// such as `version=v2 100%` gives each named version a share of the requests.
#pragma once

#include <optional>

#include "share/rule.h"
#include "sidecar/core.h"

namespace shoal::sidecar {

/// Returns the version that had 100% before the current version, so that a rollback can name it in the rule. Returns
/// nullopt if that version is unknown. Also returns nullopt if fewer than two unnamed versions are running, because a
/// sole unnamed version gets the remaining requests anyway.
[[nodiscard]] std::optional<share::Share> previous_version(const Core& core, const BackendRule& rule);

/// Returns the rule without the shares that have expired ("lapsed") because their tasks are gone. An expired share
/// below 100% becomes 0%. An expired 100% share is normally removed, so that all unnamed versions get requests. But if
/// both an old idle v1 and a newly deployed v3 are running, v3 inherits the 100%, so that v1 stays idle.
[[nodiscard]] share::Rule without_lapsed_share(const Core& core, const BackendRule& rule);

}  // namespace shoal::sidecar
