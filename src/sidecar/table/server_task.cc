#include "sidecar/table/server_task.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

// Members get this long to respond when a new sidecar asks them to announce themselves. The timeouts of that query and
// all its retries add up to at most 9.5 s.
constexpr Duration kSolicitTimeout = 10s;
// After the sidecar starts, live tasks claim their servers by announcing themselves. Once no claim has arrived for this
// long, the remaining servers are suspected of having no task. A shorter wait would suspect tasks that merely lost a
// datagram, and a longer wait would keep the servers of dead tasks in rotation for longer.
constexpr Duration kNextClaimWithin = 3s;

}  // namespace

void Startup::on_claim(Instant now, bool was_awaited) {
  if (claims_end_at == kNever || (was_awaited && now < claims_end_at)) claims_end_at = now + kNextClaimWithin;
}

Instant Startup::members_known_at(const Options& options) const {
  if (cluster_ready_at == kNever) return kNever;
  // If the sidecar joins the cluster long after it started, the members still need time to respond after the join.
  return std::max(started + options.adoption_hold, cluster_ready_at + kSolicitTimeout);
}

const TaskRecord* task_of(const Server& server, const Registry& registry) {
  if (!server.task.has_record()) return nullptr;
  const TaskRecord& task = registry[server.task.record()];
  const bool claims =
      task.has_server() && task.server == server.name && task.announcement->pool == server.backend.view();
  return claims ? &task : nullptr;
}

bool has_name_of_a_key(const Server& server, const Registry& registry) {
  return server.name.view().substr(registry.server_prefix().size()).starts_with(kKeyNodePrefix);
}

void abandon(Instant now, Server& server, const Registry& registry) {
  const std::uint32_t moved = registry.find_moved(server.backend.view(), server.name.view());
  if (moved != Registry::kNone) return server.task.leave_behind(now, moved);
  if (server.task.has_record()) server.task.abandon(now, registry[server.task.record()].has_server());
}

Endpoint endpoint_of(const Server& server, const Registry& registry) {
  if (server.last_known().present) return server.last_known().address;
  const TaskRecord* const task = task_of(server, registry);
  return task != nullptr ? task->endpoint() : server.rotation.address();
}

Endpoint wanted_endpoint(const Server& server, const Registry& registry) {
  const TaskRecord* const task = task_of(server, registry);
  return task != nullptr && !server.decision().is_kept() ? task->endpoint() : endpoint_of(server, registry);
}

}  // namespace shoal::sidecar
