// Summarizes which gossip members are alive. A member (or node) is a sidecar, which runs beside HAProxy, or a task,
// which runs the user's server. The summary determines how often this node tries to join its seeds (the addresses in
// gossip.join).
#pragma once

#include <cstddef>

#include "serf/node.h"

namespace shoal::gossip {

struct Contact {
  std::size_t members_alive = 1;  // The count includes this node.
  bool has_peer = false;  // True if this node is a sidecar that knows any other member, or a task that knows a sidecar.
  // True if we know another member, not counting new sidecars that are still looking for the cluster (see JoinGate).
  bool has_settled_member = false;
};

[[nodiscard]] Contact contact_of(const serf::Node& node, bool is_sidecar);

}  // namespace shoal::gossip
