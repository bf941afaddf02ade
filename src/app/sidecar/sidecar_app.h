// `shoal sidecar`: a member of the cluster that drives one HAProxy.
#pragma once

#include "app/common/settings_file.h"

namespace shoal::app {

/// Runs until asked to stop. Gives the exit code.
[[nodiscard]] int run_sidecar(SettingsFile& settings);

}  // namespace shoal::app
