// Reads from disk what doctor/config_findings.h needs to review one HAProxy's configuration.
#pragma once

#include <vector>

#include "admin/findings.h"
#include "app/inspect/config_locator.h"
#include "doctor/hold_script.h"

namespace shoal::app {

/// Looks for hold.lua in HAProxy's file system. REQUIRES: `located` is found.
[[nodiscard]] doctor::HoldScript find_hold_script(const LocatedConfig& located, const haproxy::Configuration& config);

/// Returns the findings about the files as they were read. If none could be read, a finding says so and carries
/// `setup`.
[[nodiscard]] std::vector<admin::Finding> check_loaded_config(const LocatedConfig& config,
                                                              const admin::SidecarSetup& setup);
/// `loaded` is the result of check_loaded_config. If the files have been edited since, the findings are about what the
/// next reload will load, with the errors of what runs now and a finding that says so.
[[nodiscard]] std::vector<admin::Finding> check_config_on_disk(const LocatedConfig& config,
                                                               const admin::SidecarSetup& setup,
                                                               std::vector<admin::Finding> loaded);

}  // namespace shoal::app
