// Collects the node's events over one turn of the loop.
#pragma once

#include "serf/outbox.h"

namespace shoal::gossip {

/// Appends the events of `outbox` to `news`, without its packets and stream effects. Events that do not fit are
/// dropped.
void collect_news(const serf::Outbox& outbox, serf::Outbox& news);

}  // namespace shoal::gossip
