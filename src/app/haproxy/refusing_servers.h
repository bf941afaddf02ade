// Keeps servers that have certainly ended, as after a power cut, out of the file with which HAProxy starts. HAProxy
// takes each server in its file for up until the first health check. A request in that time would fail, instead of
// waiting for the server's task to start again.
#pragma once

#include <vector>

#include "haproxy/config/config_template.h"

namespace shoal::app {

/// Removes the enabled servers that refuse a connection. Blocks for at most 200 ms, and keeps the servers that have not
/// answered by then.
void remove_refusing_servers(std::vector<haproxy::FileServer>& servers);

}  // namespace shoal::app
