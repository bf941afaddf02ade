// What a task is told of its server: the state over all HAProxies, and where it is not as wanted, why. Pure.
#pragma once

#include <span>

#include "announce/messages.h"
#include "sidecar/runtime/haproxy_instance.h"
#include "sidecar/runtime/shared.h"

namespace shoal::sidecar {

/// Of that start of the record's task.
[[nodiscard]] announce::Standing task_status(const Shared& shared, std::span<const HaproxyInstance> proxies,
                                             const TaskRecord& record, const announce::Generation& generation);

}  // namespace shoal::sidecar
