// What a sidecar says of a backend's shares: what is wanted, what HAProxy's weights give, and what was counted.
#pragma once

#include <string_view>

#include "admin/shares.h"
#include "app/haproxy/config_writer.h"
#include "sidecar/core.h"

namespace shoal::app {

/// Without `version` and `is_from_settings`. `start_id` tells this start of the sidecar from others.
[[nodiscard]] admin::BackendShares report_shares(Instant now, const sidecar::Core& core, const ConfigWriter& writer,
                                                 std::string_view backend, std::uint64_t start_id);

}  // namespace shoal::app
