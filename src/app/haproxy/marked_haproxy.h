// Finds the HAProxy that a shoal process has started, without the help of its sockets, which may have been deleted.
// Such a HAProxy has a variable in its environment that names its runtime socket.
#pragma once

#include <sys/types.h>

#include <string>

#include "config/config.h"

namespace shoal::app {

/// Returns the variable as NAME=VALUE.
[[nodiscard]] inline std::string haproxy_mark(const std::string& socket) { return "SHOAL_SUPERVISED=" + socket; }
/// Returns a process of the HAProxy with these settings that has the socket `inode` open, or 0.
[[nodiscard]] pid_t marked_holder_of(const config::Config& config, ino_t inode);
/// Returns the master of the proxy's HAProxy if that listens on one of the proxy's ports, and 0 otherwise. This reads
/// all of /proc, so call it only if nobody answers on the runtime socket.
[[nodiscard]] pid_t master_without_socket(const config::Config& config);

}  // namespace shoal::app
