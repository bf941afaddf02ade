// Implements the API endpoints for the commands that shoal has in common with HashiCorp's serf: members, keys,
// force-leave and user events.
#pragma once

#include <string_view>
#include <vector>

#include "admin/api_dispatcher.h"
#include "app/control/haproxy_directory.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

void handle_membership(admin::ApiDispatcher& api, GossipDriver& gossip, HaproxyDirectory& haproxies);

/// The returned views are valid until the member list changes.
[[nodiscard]] std::vector<std::string_view> member_names(const serf::Members& members);

}  // namespace shoal::app
