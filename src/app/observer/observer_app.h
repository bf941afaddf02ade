// The observer's process: gossip that only reads and asks, a client of etcd, and a control socket.
#pragma once

#include <string_view>

#include "config/config.h"
#include "reactor/fd.h"

namespace shoal::app {

inline constexpr std::string_view kObserverReady = "ready";

/// Sends the parent one message, kObserverReady or lines that say why not, and returns when the parent is done.
/// `asks_members`: it is ready only once a member has answered over UDP.
void run_observer(const config::Config& config, bool asks_members, reactor::OwnedFd link);

}  // namespace shoal::app
