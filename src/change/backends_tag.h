// Builds the gossip tag from which shoal's commands learn which backends a task (an application instance) serves.
#pragma once

#include <string>

#include "admin/servers.h"
#include "config/task_backends.h"

namespace shoal::change {

/// Returns the value of the tag admin::kBackendsTag.
[[nodiscard]] inline std::string backends_tag_of(const config::Task& task) {
  std::string out;
  for (const config::TaskBackend& backend : backends_of(task)) {
    out.append(out.empty() ? "" : " ").append(backend.pool.empty() ? admin::kDefaultBackend : backend.pool);
  }
  return out;
}

}  // namespace shoal::change
