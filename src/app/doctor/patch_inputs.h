// Gathers the inputs of `shoal doctor --diff`, which prints a patch that prepares HAProxy for shoal. They are each
// HAProxy's configuration files, the settings of the sidecar that runs beside HAProxy, and the backends to which that
// sidecar will add servers.
#pragma once

#include <string>
#include <vector>

#include "app/cli/client/client.h"
#include "app/doctor/doctor_options.h"
#include "app/haproxy/haproxy_program.h"
#include "doctor/patch_plan.h"

namespace shoal::app {

/// The client has the settings that the doctor command itself has loaded, and must have no errors. Remarks for the
/// user, such as which backends were guessed, are appended to `notes`. Error::code is an exit code.
[[nodiscard]] Result<doctor::PatchInputs> gather_patch_inputs(const DoctorOptions& command, Client& client,
                                                              const HaproxyProgram& program,
                                                              std::vector<std::string>& notes);

}  // namespace shoal::app
