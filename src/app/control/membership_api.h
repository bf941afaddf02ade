// Implements the API endpoints for the commands that shoal has in common with HashiCorp's serf: members, keys,
// force-leave and user events.
#pragma once

#include <span>
#include <string_view>

#include "admin/api_dispatcher.h"
#include "app/control/haproxy_directory.h"
#include "app/gossip/gossip_driver.h"
#include "cli/tasks/task_names.h"

namespace shoal::app {

void handle_membership(admin::ApiDispatcher& api, GossipDriver& gossip, HaproxyDirectory& haproxies);

/// Calls cli::resolve_task with the names of these members.
[[nodiscard]] cli::ResolvedTask resolve_among(const serf::Members& members, std::string_view name,
                                              std::span<const admin::Server> servers);

}  // namespace shoal::app
