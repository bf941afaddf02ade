// Translates the user's settings into the options of sidecar::Core.
#pragma once

#include "base/endpoint.h"
#include "config/config.h"
#include "sidecar/core.h"

namespace shoal::app {

/// `advertise` is the address that this sidecar advertises to other members.
[[nodiscard]] sidecar::Options sidecar_options(const config::Config& config, const Endpoint& advertise);

}  // namespace shoal::app
