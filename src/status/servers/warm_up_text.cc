#include "status/servers/warm_up_text.h"

#include <algorithm>
#include <string_view>

#include "admin/servers.h"
#include "sidecar/rotation/warm_ups.h"

namespace shoal::status {

std::string warm_up_text(const sidecar::Core& core, const sidecar::TaskRecord& record) {
  if (record.announcement->role.warm_up.seconds == 0) return {};
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    const sidecar::Server* const server = core.proxy_up(i) ? core.instance(i).find(record) : nullptr;
    if (server == nullptr || !server->gets_requests()) continue;
    const std::string_view obstacle =
        sidecar::why_no_warm_up(core.options(), core.instance(i).backends().find(server->backend.view()));
    if (!obstacle.empty()) return "task.warm_up has no effect: " + std::string(obstacle);
    if (!server->warm_up.is_warming()) continue;
    const int percent = std::max(1, static_cast<int>(100 * server->warm_up.level()));
    return std::string(admin::kIsWarmingUp) + ", at " + std::to_string(percent) + "% of its weight (task.warm_up)";
  }
  return {};
}

bool is_warming_up(const sidecar::Core& core, const sidecar::TaskRecord& record) {
  if (record.announcement->role.warm_up.seconds == 0) return false;
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    const sidecar::Server* const server = core.proxy_up(i) ? core.instance(i).find(record) : nullptr;
    if (server != nullptr && server->gets_requests() && server->warm_up.is_warming()) return true;
  }
  return false;
}

}  // namespace shoal::status
