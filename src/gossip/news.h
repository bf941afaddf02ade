// Collects the serf node's events during one event loop iteration.
#pragma once

#include "serf/outbox.h"

namespace shoal::gossip {

/// Appends the events in `outbox` to `news`, and drops those that do not fit. Outgoing packets and TCP stream
/// operations are not copied.
void collect_news(const serf::Outbox& outbox, serf::Outbox& news);

}  // namespace shoal::gossip
