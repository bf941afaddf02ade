// The servers that a sidecar knows of, as people see them: `shoal servers`, the page and the metrics.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/servers.h"
#include "sidecar/core.h"
#include "status/server_status.h"

namespace shoal::status {

/// Returns how the sidecar has learned of this task.
[[nodiscard]] admin::ServerSource source_of(const sidecar::Core& core, const sidecar::TaskRecord& record);

/// It has announced itself and has not ended, though it may be out of rotation. A key of etcd that repeats a member's
/// announcement is no second task.
[[nodiscard]] bool is_live_task(const sidecar::Core& core, std::uint32_t record);

/// A live task that is out of every HAProxy on purpose: by `shoal drain` or `maint`, or by its key in etcd.
[[nodiscard]] bool is_task_out_by_hand(const sidecar::Core& core, std::uint32_t record);

/// How one HAProxy has one server. Status, metrics and the list below all count by this.
struct ServerCondition {
  bool by_hand = false;        // Out of rotation on purpose, by its task or on this HAProxy's socket.
  bool missing = false;        // Should be in rotation, and is not.
  std::uint64_t requests = 0;  // In flight or queued, as far as is known.
  admin::ServerState state = admin::ServerState::kOut;
};
/// `has_counts`: see below.
[[nodiscard]] ServerCondition condition_of(const sidecar::Core& core, const sidecar::ServerView& server,
                                           bool has_counts);

/// Every HAProxy that answers has just counted its servers' requests.
[[nodiscard]] bool has_request_counts(const sidecar::Core& core, Instant now);

/// Why the list below may not be what the HAProxies have; empty: it is.
[[nodiscard]] std::string_view doubt_about_list(const sidecar::Core& core, Instant now);

struct ListedServer : admin::Server {
  ServerStatus status;                        // The row's `state` and `reason` are made from this.
  const sidecar::TaskRecord* task = nullptr;  // This is null if no task claims the server.
  bool is_slow = false;                       // Its traffic is bad because it answers more slowly than its peers.
};

/// Returns the key in etcd for the name that a record has. The function may be null.
using KeyLookup = std::function<std::string(std::string_view)>;

/// One row for each task and backend, and for each server of shoal's in HAProxy that no task claims.
[[nodiscard]] std::vector<ListedServer> list_servers(const sidecar::Core& core, Instant now, const KeyLookup& key_of);

/// What task.backup, health.any_of or task.warm_up means for a healthy server now; empty if none does.
[[nodiscard]] std::string role_text(const sidecar::Core& core, const sidecar::TaskRecord& record);

}  // namespace shoal::status
