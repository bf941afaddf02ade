// Converts the options of `shoal rollout` and the responses of the sidecar beside each HAProxy into the inputs of the
// rollout logic (share/rollout_plan.h and share/rollout.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "admin/servers.h"
#include "admin/shares.h"
#include "cli/rollout/rollout_options.h"
#include "cli/share/share_answer.h"
#include "share/rollout.h"

namespace shoal::cli {

/// Returns the sidecars that cannot apply a traffic-splitting rule to the backend. If there are none, returns the
/// sidecars that cannot count its requests.
[[nodiscard]] std::vector<PendingSidecar> unfit_sidecars(const admin::ShareAnswer& answer, const std::string& backend);

/// Counts the healthy tasks of the new and the old version. `answer` groups the tasks by version only once a
/// traffic-splitting rule mentions that version, so we also need the tags in `servers`.
[[nodiscard]] share::Fleet fleet_of(const RolloutOptions& command, const admin::ShareAnswer& answer,
                                    const std::vector<admin::Server>& servers);

[[nodiscard]] share::RolloutPlan wanted_plan(const RolloutOptions& command, const admin::ShareAnswer& answer);

/// Summarizes one poll of the sidecars. `rule` is the traffic-splitting rule that the rollout set last, and `version`
/// is that rule's revision number.
[[nodiscard]] share::RolloutSnapshot rollout_snapshot(const RolloutOptions& command, const admin::ShareAnswer& answer,
                                                      const std::string& rule, std::uint64_t version);

}  // namespace shoal::cli
