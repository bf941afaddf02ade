// What the settings mean to the sidecar's core.
#pragma once

#include "base/endpoint.h"
#include "config/config.h"
#include "sidecar/core.h"

namespace shoal::app {

/// `advertise`: our own address.
[[nodiscard]] sidecar::Options sidecar_options(const config::Config& config, const Endpoint& advertise);

}  // namespace shoal::app
