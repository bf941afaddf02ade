// The result of a probe, as the sidecar's cores take it.
#pragma once

#include "reactor/net/connect_probe.h"
#include "sidecar/tasks/connects.h"

namespace shoal::app {

[[nodiscard]] sidecar::ConnectResult connect_result(reactor::ProbeResult result);

}  // namespace shoal::app
