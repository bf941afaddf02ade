// Reads how long the proxies will still accept this command's token.
#pragma once

#include <algorithm>

#include "app/cli/client/client.h"
#include "app/common/trust_settings.h"
#include "cli/judge/token_time.h"
#include "reactor/system.h"

namespace shoal::app {

/// This goes by the command's own clock. A command that talks to a control socket on its host needs no token.
[[nodiscard]] inline cli::TokenTime token_time(const Client& client) {
  const config::Config& config = client.loaded.config;
  const std::optional<trust::Grant> grant = own_grant(config.trust);
  if (!client.has_observer || !config.gossip.enabled || !grant || grant->expires_seconds == 0) return {};
  const std::int64_t seconds = grant->expires_seconds - reactor::wall_clock_ms() / 1000;
  const std::int64_t most = std::chrono::duration_cast<std::chrono::seconds>(kForever).count();
  return {std::chrono::seconds(std::clamp<std::int64_t>(seconds, 0, most))};
}

}  // namespace shoal::app
