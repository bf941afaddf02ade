// The HAProxy program on this host: what it is, and what it says about a patch. The patched files stay in memory.
#pragma once

#include <string>
#include <vector>

#include "app/doctor/patch_plan.h"
#include "config/config.h"

namespace shoal::app {

struct HaproxyProgram {
  /// That of haproxy.command, or one in PATH or an sbin.
  [[nodiscard]] static HaproxyProgram find(const config::Haproxy& settings);

  /// False if HAProxy takes the files without the patch and refuses them with it. `notes` get its new warnings, its
  /// refusal, or why nothing was checked.
  [[nodiscard]] bool accepts(const PatchInputs& before, const PatchInputs& after, const PatchTarget& target,
                             std::vector<std::string>& notes) const;

  std::string path;  // Empty: there is none.
  std::string version;
  bool has_lua = true;
};

}  // namespace shoal::app
