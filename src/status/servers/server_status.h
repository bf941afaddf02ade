// Computes a server's status: its state, the reason for that state, and a severity. `shoal servers`, `shoal doctor` and
// the status page use `status_of`. The metrics see one HAProxy at a time, and a task sees only the sidecars' responses,
// so they lack the inputs for `status_of` and use only `state_of`. A sidecar runs beside HAProxy, and a task runs one
// of the user's servers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "admin/states.h"
#include "announce/messages.h"

namespace shoal::status {

/// Describes what HAProxy is doing with a server. If several fields are true, the first of them determines the state.
struct ServerActivity {
  bool is_ejected = false;
  bool is_held = false;
  bool is_serving = false;
  bool is_standby = false;
  bool is_draining = false;
};

/// Returns `if_idle` for a server without any activity.
[[nodiscard]] admin::ServerState state_of(const ServerActivity& activity, admin::ServerState if_idle);

/// Summarizes one server across all of a sidecar's HAProxies.
struct ProxyTally {
  // Each of the next three fields counts the HAProxies in which the server has that state.
  std::uint32_t in_rotation = 0;
  std::uint32_t standby = 0;
  // A server is excused if it fails its check, but its task passes in another backend and health.any_of allows that.
  std::uint32_t excused = 0;
  std::uint64_t requests_now = 0;
  bool is_held = false;
  bool is_ejected = false;
  // True if a HAProxy process from before a reload may still have requests for the server.
  bool is_in_old_process = false;
  std::optional<admin::Severity> traffic_severity{};  // This is set if the server fails requests or is slow.
};

/// Holds what a sidecar knows about the task that owns a server.
struct OwnerFacts {
  announce::Standing standing{};  // This is the status that the sidecar reports to the task.
  bool is_ready = false;
  bool departs = false;  // True if the task has asked to leave rotation, perhaps only for a while.
  bool has_ended = false;
  bool has_lost_lifeline = false;
  bool is_etcd_key = false;
  bool is_host_silent = false;
  bool is_being_probed = false;
  // True if the server is a backup (task.backup), is affected by the weight ramp of task.warm_up, or is excused (see
  // ProxyTally::excused).
  bool has_role = false;
  // True if a traffic-splitting rule uses tags that the task has yet to fetch from Amazon ECS.
  bool awaits_tags = false;
};

struct ServerFacts {
  std::optional<OwnerFacts> owner{};  // This is empty if no known task claims the server.
  ProxyTally proxies{};
  // True if an operator took the server out of rotation, whether with a shoal command, on HAProxy's socket or in etcd.
  bool by_hand = false;
};

enum class ReasonCode : std::uint8_t {
  kNone,
  kToldToTask,  // The reason is the text that the sidecar has sent to the task.
  kKeyDraining,
  kRole,
  kTagsMissing,
  kZeroShare,
  kHeld,
  kHeldButDown,
  kWithdrawn,
  kLeaving,
  kBeingProbed,
  kBeingAdded,
  kUnclaimed,
  kBadTraffic,  // The server fails requests or is slow, and nothing else is wrong with it.
};

struct ServerStatus {
  admin::ServerState state = admin::ServerState::kUnknown;
  ReasonCode reason = ReasonCode::kNone;
  std::optional<admin::Severity> severity{};  // This is empty if `shoal doctor` has nothing to report.
  bool is_unready = false;                    // True if the task is alive and reports that its worker is not ready.
};

[[nodiscard]] ServerStatus status_of(const ServerFacts& facts);

/// Holds the server-specific parts of the reason text. Any of them may be empty.
struct ReasonDetails {
  std::string told_to_task{};
  std::string why_out{};
  std::string role{};
  std::optional<std::string> share_rule{};
  std::string traffic{};
  bool is_rolled_back = false;
};

[[nodiscard]] std::string reason_text(ReasonCode reason, const ReasonDetails& details);

}  // namespace shoal::status
