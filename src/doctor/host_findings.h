// What `shoal doctor` can add to the findings of single shoals, because it sees all of them on this host.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"

namespace shoal::doctor {

struct RolesOnHost {
  bool has_task = false;
  bool has_sidecar = false;  // A proxy counts as a sidecar.
};

/// Removes the advice to start a task, proxy or sidecar if one already runs on this host.
void correct_absences(RolesOnHost host, std::vector<admin::Finding>& findings);

/// Reports the control socket of another user. That is only a note if some other shoal could be checked.
[[nodiscard]] admin::Finding other_user_finding(const std::string& socket, bool has_checked_any);

}  // namespace shoal::doctor
