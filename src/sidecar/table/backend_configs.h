// Extracts the per-backend settings that the sidecar needs from HAProxy's parsed configuration.
#pragma once

#include "haproxy/config/config_reader.h"
#include "sidecar/table/backend_options.h"

namespace shoal::sidecar {

/// `is_certain` is true if HAProxy is known to run exactly this configuration: the paths of the files were not guessed,
/// and the files have not been edited since HAProxy loaded them.
[[nodiscard]] BackendConfigs backend_configs_in(const haproxy::Configuration& config, bool is_certain,
                                                bool inherits_default_server);

}  // namespace shoal::sidecar
