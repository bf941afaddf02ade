// Builds the message that the log and `shoal doctor` show when the tasks of one backend seem to be different services.
// A task is a `shoal task` process, which runs one of the user's servers.
#pragma once

#include "admin/findings.h"
#include "route/mixed_backends.h"

namespace shoal::status {

[[nodiscard]] admin::Finding mixed_finding(const route::MixedBackend& backend);

}  // namespace shoal::status
