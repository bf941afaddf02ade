// Builds status output for operators in a `shoal task` process. The task announces its server to the sidecars, which
// run beside HAProxy, and the output describes their responses.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "admin/servers.h"
#include "admin/status.h"
#include "announce/announcer_set.h"
#include "status/task/task_condition.h"

namespace shoal::status {

using SidecarAnswer = announce::Announcer::SidecarView;

/// Ranks a sidecar's response by how urgently it needs an operator's attention. The most urgent value comes first.
enum class Urgency : std::uint8_t {
  kRefused,
  kSilent,
  kPending,  // The sidecar is still adding the server, or an operator has taken the server out of rotation.
  kAccepted,
  kSidecarGone,
};
[[nodiscard]] Urgency urgency_of(const SidecarAnswer& sidecar);

/// Finds the first backend in which the task is not accepted, and returns the reason. Returns an empty string if there
/// is no such backend. Responses received before `since` count as missing.
[[nodiscard]] std::string why_not_served(const announce::AnnouncerSet& sidecars, Instant since);

/// Returns "on standby" or "ejected" if the sidecars have accepted the task but no HAProxy sends it requests, and an
/// empty string otherwise. Does not allocate memory.
[[nodiscard]] std::string_view why_idle(const announce::AnnouncerSet& sidecars);

/// Returns true if the sidecars report that an operator's action is the only reason why the task is out of rotation.
[[nodiscard]] bool is_out_only_by_operator(const announce::AnnouncerSet& sidecars);

/// Returns the row of `shoal servers` for one of the task's services (listening ports), as one sidecar reports it.
[[nodiscard]] admin::Server server_row(const SidecarAnswer& sidecar, const admin::ServiceRow& service,
                                       const TaskCondition& own);

/// Adds the sidecars' responses to `task`. `task.services` must already be filled in.
void fill_answers(const announce::AnnouncerSet& sidecars, Instant now, admin::TaskStatus& task);

}  // namespace shoal::status
