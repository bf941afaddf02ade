// Locks proxy.dir so that only one `shoal proxy` uses it at a time, and lets a new proxy take over from the old proxy.
#pragma once

#include <csignal>
#include <string>

#include "base/result.h"
#include "config/config.h"
#include "reactor/fs/file.h"

namespace shoal::app {

/// This signal makes shoal exit but leave its HAProxy running, so that the next shoal can adopt that HAProxy.
inline constexpr int kMakeWaySignal = SIGALRM;
inline constexpr mode_t kLockFileMode = 0600;

/// Opens and locks the file `path`. If another proxy holds the lock, blocks for a few seconds in case the holder exits.
/// Sends kMakeWaySignal to the holder if `replaces` is true, or if the holder is already stopping and only waiting for
/// its last requests. Fails with EWOULDBLOCK if the lock is not released in time.
[[nodiscard]] Result<void> lock_proxy_directory(const config::Config& config, const std::string& path, bool replaces,
                                                reactor::AppendFile& lock);

}  // namespace shoal::app
