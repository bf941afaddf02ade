// The status of a server: its state, the reason for it, and how serious that is. `shoal servers`, `shoal doctor` and
// the page are made from `status_of`. Metrics see one HAProxy at a time, and a task sees only a sidecar's answers, so
// those two have fewer facts; they share the choice of the state, `state_of`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "admin/states.h"
#include "announce/messages.h"

namespace shoal::status {

/// What HAProxy does with a server. Several of these can be true at once, and the first one decides.
struct ServerActivity {
  bool is_ejected = false;
  bool is_held = false;
  bool is_serving = false;
  bool is_standby = false;
  bool is_draining = false;
};

/// Returns `if_idle` for a server without any activity.
[[nodiscard]] admin::ServerState state_of(const ServerActivity& activity, admin::ServerState if_idle);

/// What all of a sidecar's HAProxies show of one server.
struct ProxyTally {
  // These three count HAProxies.
  std::uint32_t in_rotation = 0;
  std::uint32_t standby = 0;
  std::uint32_t excused = 0;  // Its check fails there, but health.any_of admits its task to another backend.
  std::uint64_t requests_now = 0;
  bool is_held = false;
  bool is_ejected = false;
  bool is_in_old_process = false;                     // A process from before a reload may still have requests for it.
  std::optional<admin::Severity> traffic_severity{};  // This is set if it fails requests or is slow.
};

/// What a sidecar knows of the task that owns a server.
struct OwnerFacts {
  announce::Standing standing{};  // The sidecar gives this answer to the task.
  bool is_ready = false;
  bool departs = false;  // The task has asked to leave rotation, perhaps only for a while.
  bool has_ended = false;
  bool has_lost_lifeline = false;
  bool is_etcd_key = false;
  bool is_host_silent = false;
  bool is_being_probed = false;
  bool has_role = false;     // task.backup, task.warm_up or health.any_of applies to the server now.
  bool awaits_tags = false;  // A share rule names tags that the task has yet to get from ECS.
};

struct ServerFacts {
  std::optional<OwnerFacts> owner{};  // This is empty if no known task claims the server.
  ProxyTally proxies{};
  bool by_hand = false;  // Somebody has taken it out with a command, on HAProxy's socket, or in etcd.
};

enum class ReasonCode : std::uint8_t {
  kNone,
  kToldToTask,  // The core has given the reason in its answer to the task.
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
  bool is_unready = false;                    // Its task is alive, and says that its worker is not ready.
};

[[nodiscard]] ServerStatus status_of(const ServerFacts& facts);

/// The parts of a reason that differ from server to server. Each may be empty.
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
