// Exports the process and gossip metrics that tasks and sidecars have in common. RoleView::measure adds the metrics of
// each role. The metrics for CPU time, memory and start time have Prometheus's standard `process_` names. All other
// names begin with `shoal_`.
#pragma once

#include <string_view>

#include "admin/exposition.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

/// `started_ms` is the process's start time in Unix milliseconds.
void measure_process(admin::Exposition& out, std::string_view role, std::string_view version, std::int64_t started_ms);
/// REQUIRES: gossip is started.
void measure_gossip(admin::Exposition& out, const GossipDriver& gossip);

}  // namespace shoal::app
