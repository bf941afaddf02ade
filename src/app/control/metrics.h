// What every shoal measures of itself, whatever its role: the process and its gossip. The roles add theirs
// (RoleView::measure). Names are those that others in the field have, with `shoal_` in front.
#pragma once

#include <string_view>

#include "admin/exposition.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

/// `started_ms`: Unix time.
void measure_process(admin::Exposition& out, std::string_view role, std::string_view version, std::int64_t started_ms);
/// REQUIRES: gossip is started.
void measure_gossip(admin::Exposition& out, const GossipDriver& gossip);

}  // namespace shoal::app
