// Prepares proxy.dir for a start after a power cut, which can leave any file empty, cut off, or with runs of zero
// bytes. shoal syncs what it writes, but not every disk keeps that promise.
#pragma once

#include "base/log.h"
#include "proxy/proxy_config.h"

namespace shoal::app {

/// Logs each damaged file, and removes it if its remains could mislead the proxy or HAProxy. The rest of the start
/// writes the files again. This call blocks. REQUIRES: this process holds the lock of proxy.dir.
void discard_damaged_files(const proxy::Files& files, Log& log);

}  // namespace shoal::app
