// One folder's word for a state as another folder calls it, where the sidecar's app joins them.
#pragma once

#include "reactor/connect_probe.h"
#include "sidecar/connects.h"

namespace shoal::app {

[[nodiscard]] sidecar::ConnectResult connect_result(reactor::ProbeResult result);

}  // namespace shoal::app
