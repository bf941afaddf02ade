// Lists the servers that a sidecar knows, for `shoal servers`, the status page and the metrics. A sidecar runs beside
// HAProxy, and a task runs one of the user's servers.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/servers.h"
#include "sidecar/core.h"
#include "status/servers/server_status.h"

namespace shoal::status {

/// Returns how the sidecar has learned of this task.
[[nodiscard]] admin::ServerSource source_of(const sidecar::Core& core, const sidecar::TaskRecord& record);

/// Returns true if the task has announced itself and has not ended, even if it is out of rotation. Returns false for an
/// etcd key that duplicates a task known from gossip.
[[nodiscard]] bool is_live_task(const sidecar::Core& core, std::uint32_t record);

/// Returns true if a live task was deliberately taken out of rotation in every HAProxy, by `shoal drain`, by `shoal
/// maint`, or by setting its etcd key to draining.
[[nodiscard]] bool is_task_out_by_hand(const sidecar::Core& core, std::uint32_t record);

/// Describes one server in one HAProxy. The status, the metrics and `list_servers` all derive their counts from it.
struct ServerCondition {
  // True if the server was deliberately taken out of rotation, through its task or through this HAProxy's runtime
  // socket.
  bool by_hand = false;
  bool missing = false;        // True if the server should be in rotation but is not.
  std::uint64_t requests = 0;  // Counts the requests known to be in flight or queued.
  admin::ServerState state = admin::ServerState::kOut;
};
/// Pass true for `has_counts` if the request counters are fresh enough to use (see has_request_counts).
[[nodiscard]] ServerCondition condition_of(const sidecar::Core& core, const sidecar::ServerView& server,
                                           bool has_counts);

/// Returns true if the sidecar has recently read the request counters of every connected HAProxy.
[[nodiscard]] bool has_request_counts(const sidecar::Core& core, Instant now);

/// Returns the reason why the result of `list_servers` may be out of date, or an empty string if it is reliable.
[[nodiscard]] std::string_view doubt_about_list(const sidecar::Core& core, Instant now);

struct ListedServer : admin::Server {
  ServerStatus status;                        // The inherited fields `state` and `reason` are derived from this status.
  const sidecar::TaskRecord* task = nullptr;  // This is null if no task claims the server.
  bool is_slow = false;                       // True if the server responds more slowly than its peers.
};

/// Maps a task's name (TaskRecord::node) to the task's etcd key. The function may be null.
using KeyLookup = std::function<std::string(std::string_view)>;

/// Returns one row per backend for each task that is live or still has a server, plus one row for each shoal-managed
/// server that has no task.
[[nodiscard]] std::vector<ListedServer> list_servers(const sidecar::Core& core, Instant now, const KeyLookup& key_of);

/// Describes the current effect on a server of task.backup (serve only if no other server can), health.any_of (pass the
/// check of just one backend) or task.warm_up (gain weight gradually). Returns an empty string if none applies.
[[nodiscard]] std::string role_text(const sidecar::Core& core, const sidecar::TaskRecord& record);

}  // namespace shoal::status
