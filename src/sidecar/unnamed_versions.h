// Picks a version to receive a backend's traffic from among the running versions that its rule does not name. A rule
// such as `version=v2 100%` gives each named version a share of the requests.
#pragma once

#include <optional>

#include "share/rule.h"
#include "sidecar/core.h"

namespace shoal::sidecar {

/// Returns the version that had 100% before the current version, which is where a rollback should send the requests.
/// Returns nullopt if that version is unknown. Also returns nullopt if fewer than two unnamed versions are running,
/// because there is then nothing to choose.
[[nodiscard]] std::optional<share::Share> previous_version(const Core& core, const BackendRule& rule);

/// Returns the rule without the shares that have expired ("lapsed") because their tasks are gone. An expired share
/// below 100% becomes 0%. An expired 100% share is removed, unless an older idle version would then get requests
/// alongside the newly deployed version. In that case the new version inherits the 100%.
[[nodiscard]] share::Rule without_lapsed_share(const Core& core, const BackendRule& rule);

}  // namespace shoal::sidecar
