// Reports the active traffic-splitting rules (`shoal share`) as metrics and as findings of `shoal doctor`.
#pragma once

#include <span>
#include <vector>

#include "admin/exposition.h"
#include "admin/findings.h"
#include "admin/shares.h"

namespace shoal::status {

void measure_shares(admin::Exposition& out, std::span<const admin::BackendShares> backends);
void add_share_findings(const admin::BackendShares& shares, std::vector<admin::Finding>& out);

}  // namespace shoal::status
