// `shoal share`: shows rules, or changes one and waits until all sidecars have applied it.
#pragma once

#include <string>

#include "app/cli/control_exchange.h"
#include "app/cli/share_client.h"
#include "cli/share_change.h"
#include "config/load.h"

namespace shoal::app {

[[nodiscard]] cli::Outcome run_share(const cli::ShareOptions& command, bool json, const config::Loaded& loaded);

/// The refusal of a backend that no sidecar has.
[[nodiscard]] cli::Outcome unknown_backend(const ShareClient& client, const admin::ShareAnswer& answer,
                                           const std::string& backend);

}  // namespace shoal::app
