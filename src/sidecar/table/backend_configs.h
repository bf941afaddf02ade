// What the sidecar's core needs to know of HAProxy's configuration.
#pragma once

#include "haproxy/config/config_reader.h"
#include "sidecar/table/backend_options.h"

namespace shoal::sidecar {

/// `is_certain` says that HAProxy runs exactly this configuration: its files were neither guessed nor edited since.
[[nodiscard]] BackendConfigs backend_configs_in(const haproxy::Configuration& config, bool is_certain,
                                                bool inherits_default_server);

}  // namespace shoal::sidecar
