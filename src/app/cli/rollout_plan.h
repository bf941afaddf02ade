// Between the sidecars' answers and share::Rollout: whether a rollout can begin, its rules, and its looks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "admin/servers.h"
#include "admin/shares.h"
#include "app/cli/share_answer.h"
#include "base/result.h"
#include "config/cli.h"
#include "share/rollout.h"

namespace shoal::app {

/// The sidecars that cannot apply a rule or count its requests.
[[nodiscard]] std::vector<PendingSidecar> unfit_sidecars(const admin::ShareAnswer& answer, const std::string& backend);

/// Steps below the tag's present share are left out. `servers` tell which tasks have the tag. The error says why the
/// rollout cannot begin.
[[nodiscard]] Result<share::RolloutPlan> plan_rollout(const config::Command& command, const admin::ShareAnswer& answer,
                                                      const std::vector<admin::Server>& servers);

/// `rule` and `version`: what the rollout has set last.
[[nodiscard]] share::RolloutLook rollout_look(const config::Command& command, const admin::ShareAnswer& answer,
                                              const std::string& rule, std::uint64_t version);

}  // namespace shoal::app
