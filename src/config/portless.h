// Settles the settings of a task whose worker has no port, such as a job worker (task.listen = "off").
//
// The task still has one service, whose port it reserves as for a worker that binds it. Nobody listens there, and
// neither the worker nor any sidecar learns of it. Drains therefore end at once, and need no rules of their own.
#pragma once

#include <vector>

#include "config/checks.h"
#include "config/config.h"

namespace shoal::config {

/// Returns a problem for every setting that does not suit such a task. The caller must report only those that the user
/// has set. REQUIRES: Task::is_portless.
[[nodiscard]] std::vector<CheckProblem> settle_portless(Config& config);

}  // namespace shoal::config
