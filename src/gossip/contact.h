// Summarizes the living members, which decides how urgently this node tries its seeds.
#pragma once

#include <cstddef>

#include "serf/node.h"

namespace shoal::gossip {

struct Contact {
  std::size_t members_alive = 1;    // This node counts too.
  bool has_peer = false;            // A sidecar knows any other member, or a task knows a sidecar.
  bool has_settled_member = false;  // Some other member is not waiting at its own JoinGate.
};

[[nodiscard]] Contact contact_of(const serf::Node& node, bool is_sidecar);

}  // namespace shoal::gossip
