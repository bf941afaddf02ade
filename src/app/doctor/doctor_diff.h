// `shoal doctor --diff`, and `shoal doctor` for files that are named on the command line. Neither writes anything.
#pragma once

#include <vector>

#include "admin/findings.h"
#include "app/cli/control_exchange.h"
#include "config/cli.h"
#include "config/load.h"

namespace shoal::app {

/// Exits 0 if there is nothing to change or decide, 1 if there is, and 69 without output if it cannot make the patch.
/// REQUIRES of both: `loaded` has no errors.
[[nodiscard]] ControlOutcome run_doctor_diff(const config::Command& command, const config::Loaded& loaded);
void check_named_files(const config::Command& command, const config::Loaded& loaded, std::vector<admin::Finding>& out);

}  // namespace shoal::app
