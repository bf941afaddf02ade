// Only one `shoal proxy` uses a proxy.dir at a time. This is how the next one gets it from the last.
#pragma once

#include <csignal>
#include <string>

#include "base/result.h"
#include "config/config.h"
#include "reactor/fs/file.h"

namespace shoal::app {

/// Tells a shoal that runs HAProxy to exit, and to leave HAProxy serving for the next shoal to adopt. Releases that do
/// not handle this signal die of it, which has the same effect.
inline constexpr int kMakeWaySignal = SIGALRM;

/// Returns the path at which the master process of the proxy's HAProxy listens.
[[nodiscard]] inline std::string master_socket_of(const config::Config& config) {
  return config.proxy.dir + "/master.sock";
}

/// Opens and locks the file `path`. If another proxy holds it, this blocks for a few seconds, in case that one is about
/// to exit. It is told to make way if `replaces` is set, or if it is stopping and only waits for its last requests.
/// The error's code is EWOULDBLOCK if the other proxy stays.
[[nodiscard]] Result<void> lock_proxy_directory(const config::Config& config, const std::string& path, bool replaces,
                                                reactor::AppendFile& lock);

}  // namespace shoal::app
