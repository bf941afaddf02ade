// Builds the status that a sidecar reports to a `shoal task` process: the state of its server across this sidecar's
// HAProxies and, if that is not the state that the task requested, the reason. It has no side effects.
#pragma once

#include <span>

#include "announce/messages.h"
#include "sidecar/runtime/haproxy_instance.h"
#include "sidecar/runtime/shared.h"

namespace shoal::sidecar {

/// `generation` identifies which run of the task is asking, because each restart gets a new server.
[[nodiscard]] announce::Standing task_status(const Shared& shared, std::span<const HaproxyInstance> proxies,
                                             const TaskRecord& record, const announce::Generation& generation);

}  // namespace shoal::sidecar
