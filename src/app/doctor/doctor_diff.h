// `shoal doctor --diff`, and `shoal doctor` for files that are named on the command line. Neither writes anything.
#pragma once

#include <vector>

#include "admin/findings.h"
#include "app/cli/control_exchange.h"
#include "app/doctor/doctor_options.h"
#include "config/load.h"

namespace shoal::app {

/// Exits 0 if there is nothing to change or decide, 1 if there is, and 69 without output if it cannot make the patch.
/// REQUIRES of both: `loaded` has no errors.
[[nodiscard]] cli::Outcome run_doctor_diff(const DoctorOptions& command, const config::Loaded& loaded);
void check_named_files(const DoctorOptions& command, const config::Loaded& loaded, std::vector<admin::Finding>& out);

}  // namespace shoal::app
