// What the HAProxy program on this host says about a patch. The patched files stay in memory.
#pragma once

#include <string>
#include <vector>

#include "app/haproxy/haproxy_program.h"
#include "doctor/patch_plan.h"

namespace shoal::app {

/// False if HAProxy takes the files without the patch and refuses them with it. `notes` get its new warnings, its
/// refusal, or why nothing was checked.
[[nodiscard]] bool accepts_patch(const HaproxyProgram& program, const doctor::PatchInputs& before,
                                 const doctor::PatchInputs& after, const doctor::PatchTarget& target,
                                 std::vector<std::string>& notes);

}  // namespace shoal::app
