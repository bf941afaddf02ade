// Runs the observer, a helper process through which a CLI command queries the cluster without joining it. The observer
// consists of a gossip client, an etcd client and a control socket.
#pragma once

#include <string_view>

#include "config/config.h"
#include "reactor/fd.h"

namespace shoal::app {

inline constexpr std::string_view kObserverReady = "ready";
/// The error text begins with this mark if a proxy has refused the token, so that another try would not help.
inline constexpr std::string_view kObserverRefused = "refused\n";

/// Sends the parent process one message over `link`: either kObserverReady or lines of error text. Then serves the
/// control socket until the parent closes the link. If `asks_members` is true and gossip is on, the observer reports
/// ready only once a member has responded over UDP, which the command's queries will need.
void run_observer(const config::Config& config, bool asks_members, reactor::OwnedFd link);

}  // namespace shoal::app
