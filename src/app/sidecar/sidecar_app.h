// `shoal sidecar`: a member of the cluster that drives one HAProxy.
#pragma once

#include "config/settings_file.h"

namespace shoal::app {

/// Runs until asked to stop. Gives the exit code.
[[nodiscard]] int run_sidecar(config::SettingsFile& settings);

}  // namespace shoal::app
