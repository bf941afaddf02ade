// Gathers the inputs of `shoal doctor --diff`: the sidecar's settings, each HAProxy's configuration files, and the
// backends that tasks will join.
#pragma once

#include <string>
#include <vector>

#include "app/doctor/doctor_options.h"
#include "app/haproxy/haproxy_program.h"
#include "doctor/patch_plan.h"

namespace shoal::app {

/// `loaded` holds doctor's own settings, and must have no errors. Any assumptions made are appended to `notes`.
[[nodiscard]] Result<doctor::PatchInputs> gather_patch_inputs(const DoctorOptions& command,
                                                              const config::Loaded& loaded,
                                                              const HaproxyProgram& program,
                                                              std::vector<std::string>& notes);

}  // namespace shoal::app
