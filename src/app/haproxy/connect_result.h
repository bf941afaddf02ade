// Converts the result of a TCP connect probe from the reactor's enum to the sidecar's.
#pragma once

#include "reactor/net/connect_probe.h"
#include "sidecar/tasks/connects.h"

namespace shoal::app {

[[nodiscard]] sidecar::ConnectResult connect_result(reactor::ProbeResult result);

}  // namespace shoal::app
