// Validates a configuration patch with this host's `haproxy -c`. The patched files exist only in memory.
#pragma once

#include <string>
#include <vector>

#include "app/haproxy/haproxy_program.h"
#include "doctor/patch_plan.h"

namespace shoal::app {

/// Returns false if HAProxy accepts the original files but rejects the patched files. Appends HAProxy's new warnings
/// and errors to `notes`, or the reason why the check was skipped.
[[nodiscard]] bool accepts_patch(const HaproxyProgram& program, const doctor::PatchInputs& before,
                                 const doctor::PatchInputs& after, const doctor::PatchTarget& target,
                                 std::vector<std::string>& notes);

}  // namespace shoal::app
