// Implements `shoal doctor --diff`, which prints a patch that fixes the configuration, and `shoal doctor FILE...`,
// which checks the named files. Neither command modifies any file.
#pragma once

#include <vector>

#include "admin/findings.h"
#include "app/cli/client/client.h"
#include "app/doctor/doctor_options.h"
#include "config/load.h"

namespace shoal::app {

/// The exit code is 0 if nothing needs changing, and 1 if there is a patch or a problem to fix by hand. If the patch
/// cannot be made, the exit code is 69 and stdout is empty.
/// REQUIRES: the client's settings have no errors. The same applies to check_named_files.
[[nodiscard]] cli::Outcome run_doctor_diff(const DoctorOptions& command, Client& client);
void check_named_files(const DoctorOptions& command, Client& client, std::vector<admin::Finding>& out);

}  // namespace shoal::app
