// The servers that a sidecar knows of, as people see them: `shoal servers`, the page and the metrics.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/servers.h"
#include "sidecar/core.h"

namespace shoal::app {

/// Who has told of it.
[[nodiscard]] std::string_view source_of(const sidecar::TaskRecord& record);

/// One row for each task and backend, and for each server of shoal's in HAProxy that no task claims. `key_of`: etcd's
/// key by the name that a record has for it.
[[nodiscard]] std::vector<admin::Server> list_servers(const sidecar::Core& core, Instant now,
                                                      const std::function<std::string(std::string_view)>& key_of);

}  // namespace shoal::app
