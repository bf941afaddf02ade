// Keeps servers that have certainly ended, as after a power cut, out of the file with which HAProxy starts. HAProxy
// takes each server in its file for up until the first health check. A request in that time would fail, instead of
// waiting for the server's task to start again.
#pragma once

#include <vector>

#include "config/config.h"
#include "haproxy/config/config_template.h"

namespace shoal::app {

/// Removes the enabled servers that refuse a connection. Blocks for at most 200 ms, and keeps the servers that have not
/// answered by then.
void remove_refusing_servers(std::vector<haproxy::FileServer>& servers);
/// Returns true if a connection to this saved server would reach the proxy itself. When Docker restarts, the proxy's
/// container can get the address that a task had, and both often use the same port.
[[nodiscard]] bool is_proxys_own_listener(const config::Proxy& settings, const Endpoint& server);

}  // namespace shoal::app
