// Finds what `shoal doctor --diff` works on: the sidecar's settings, each HAProxy's files, and the backends for tasks.
#pragma once

#include <string>
#include <vector>

#include "app/doctor/doctor_options.h"
#include "app/haproxy/haproxy_program.h"
#include "doctor/patch_plan.h"

namespace shoal::app {

/// `loaded`: doctor's own settings, without errors. `notes` get what was assumed.
[[nodiscard]] Result<doctor::PatchInputs> gather_patch_inputs(const DoctorOptions& command,
                                                              const config::Loaded& loaded,
                                                              const HaproxyProgram& program,
                                                              std::vector<std::string>& notes);

}  // namespace shoal::app
