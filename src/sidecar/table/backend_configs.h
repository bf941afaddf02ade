// What the sidecar's core needs to know of HAProxy's configuration.
#pragma once

#include "app/inspect/config_locator.h"
#include "sidecar/table/backend_options.h"

namespace shoal::app {

[[nodiscard]] sidecar::BackendConfigs backend_configs_in(const LocatedConfig& located, bool inherits_default_server);

}  // namespace shoal::app
