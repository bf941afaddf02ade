// Refines the findings of individual shoal processes. `shoal doctor` can do this because it sees every shoal process on
// the host.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"

namespace shoal::doctor {

struct RolesOnHost {
  bool has_task = false;
  bool has_sidecar = false;  // A proxy counts as a sidecar.
};

/// Removes the advice to start a `shoal task`, proxy or sidecar if such a process already runs on this host.
void correct_absences(RolesOnHost host, std::vector<admin::Finding>& findings);

/// Reports a shoal process that was not checked because its control socket belongs to another user. The finding is
/// informational if some other process was checked, and a warning otherwise.
[[nodiscard]] admin::Finding other_user_finding(const std::string& socket, bool has_checked_any);

}  // namespace shoal::doctor
