// From the command and the sidecars' answers to what share/rollout_plan.h and share/rollout.h take.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "admin/servers.h"
#include "admin/shares.h"
#include "cli/rollout_options.h"
#include "cli/share_answer.h"
#include "share/rollout.h"

namespace shoal::cli {

/// The sidecars that cannot apply a rule or count its requests.
[[nodiscard]] std::vector<PendingSidecar> unfit_sidecars(const admin::ShareAnswer& answer, const std::string& backend);

/// `servers` tell which tasks have the tag before a rule names it.
[[nodiscard]] share::Fleet fleet_of(const RolloutOptions& command, const admin::ShareAnswer& answer,
                                    const std::vector<admin::Server>& servers);

[[nodiscard]] share::RolloutPlan wanted_plan(const RolloutOptions& command, const admin::ShareAnswer& answer);

/// `rule` and `version`: what the rollout has set last.
[[nodiscard]] share::RolloutLook rollout_look(const RolloutOptions& command, const admin::ShareAnswer& answer,
                                              const std::string& rule, std::uint64_t version);

}  // namespace shoal::cli
