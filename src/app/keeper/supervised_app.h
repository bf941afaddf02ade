// `shoal sidecar -- haproxy ...`: the small parent of HAProxy and of the sidecar.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "config/config.h"
#include "reactor/fs/file.h"

namespace shoal::app {

/// These functions are set only for `shoal proxy`; see app/proxy/cold_start.h and app/proxy/haproxy/first_start.h.
struct ColdStartHooks {
  std::function<void()> begin{};
  std::function<bool()> is_pending{};
  std::function<bool()> fall_back{};  // This returns true if it has changed the template after a failed first start.
  std::function<void()> on_up{};
};

/// Runs until asked to stop. Gives the exit code. `arguments`: our own, without the program's name.
/// `settings_fd`: becomes descriptor 3 of each sidecar; -1: none.
/// `lock` is the lock of proxy.dir, or null. It is closed early if the next proxy asks for it during a stop.
[[nodiscard]] int run_supervised(const config::Config& config, const std::vector<std::string>& arguments,
                                 int settings_fd, reactor::AppendFile* lock, const ColdStartHooks& cold_start);

}  // namespace shoal::app
