// Implements the API endpoints that match a serf agent's commands: members, keys, force-leave and user events.
#pragma once

#include <string_view>
#include <vector>

#include "admin/api_dispatcher.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

void handle_membership(admin::ApiDispatcher& api, GossipDriver& gossip);

/// The names are valid until the member list changes.
[[nodiscard]] std::vector<std::string_view> member_names(const serf::Members& members);

}  // namespace shoal::app
