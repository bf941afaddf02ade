// Turns a running shoal's response into a command's output and exit code.
#pragma once

#include <string>

#include "app/cli/control_exchange.h"
#include "config/cli.h"

namespace shoal::app {

inline constexpr const char* kServersAreElsewhere =
    "gossip is off here; `shoal servers` at a sidecar lists the tasks in etcd";

/// Filters and formats the response as `command` asks. `status` and `body` are HTTP's.
[[nodiscard]] ControlOutcome tell_answer(const config::Command& command, int status, const std::string& body);

}  // namespace shoal::app
