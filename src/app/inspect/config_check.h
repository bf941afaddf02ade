// Reads one HAProxy's configuration files and scripts from disk, and runs the checks of doctor/config_findings.h.
#pragma once

#include <vector>

#include "admin/findings.h"
#include "app/inspect/config_locator.h"
#include "doctor/hold_script.h"

namespace shoal::app {

/// Looks in HAProxy's file system for hold.lua, shoal's script that makes requests wait while a backend has no server.
/// REQUIRES: located.is_found().
[[nodiscard]] doctor::HoldScript find_hold_script(const LocatedConfig& located, const haproxy::Configuration& config);

/// Returns the problems found in the file contents that `config` holds. If no file could be read, returns a finding
/// that says so. That finding carries `setup` (the sidecar's relevant settings), so that `shoal doctor`, which may have
/// access to the files, can run the check itself.
[[nodiscard]] std::vector<admin::Finding> check_loaded_config(const LocatedConfig& config,
                                                              const admin::SidecarSetup& setup);
/// `loaded` is the result of check_loaded_config, and is returned unchanged unless the files have been edited since
/// they were read. After an edit, returns the findings for the edited files, plus a finding that asks for a reload.
/// Errors that the edit has corrected are also reported if the running HAProxy is known to still have them.
[[nodiscard]] std::vector<admin::Finding> check_config_on_disk(const LocatedConfig& config,
                                                               const admin::SidecarSetup& setup,
                                                               std::vector<admin::Finding> loaded);

}  // namespace shoal::app
