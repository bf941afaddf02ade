// Implements `shoal share`, which shows or changes the rules that split a backend's requests between tagged tasks.
// After a change, it waits until all sidecars have applied the rule.
#pragma once

#include <string>

#include "app/cli/client/client.h"
#include "app/cli/client/share_client.h"
#include "cli/share/share_change.h"

namespace shoal::app {

[[nodiscard]] cli::Outcome run_share(const cli::ShareOptions& command, bool json, Client& client);

/// Returns the error outcome for a backend that no sidecar has.
[[nodiscard]] cli::Outcome unknown_backend(const ShareClient& shares, const admin::ShareAnswer& answer,
                                           const std::string& backend);

}  // namespace shoal::app
