#include "app/haproxy/connect_result.h"

#include "base/check.h"

namespace shoal::app {

sidecar::ConnectResult connect_result(reactor::ProbeResult result) {
  switch (result) {
    case reactor::ProbeResult::kConnected: return sidecar::ConnectResult::kConnected;
    case reactor::ProbeResult::kRefused: return sidecar::ConnectResult::kRefused;
    case reactor::ProbeResult::kTimedOut: return sidecar::ConnectResult::kTimedOut;
    case reactor::ProbeResult::kUnreachable: return sidecar::ConnectResult::kUnreachable;
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::app
