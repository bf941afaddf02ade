// What the sidecars have answered to a task, as people see it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "admin/servers.h"
#include "admin/status.h"
#include "announce/announcer_set.h"
#include "status/task_condition.h"

namespace shoal::status {

using SidecarAnswer = announce::Announcer::SidecarView;

/// How urgently people should look at a sidecar's answer. The most urgent comes first.
enum class Urgency : std::uint8_t {
  kRefused,
  kSilent,
  kPending,  // The sidecar is still working on it, or an operator has taken the server out.
  kAccepted,
  kSidecarGone,
};
[[nodiscard]] Urgency urgency_of(const SidecarAnswer& sidecar);

/// Returns why the first backend that lacks the task does so, or an empty text. An answer from before `since` counts as
/// missing.
[[nodiscard]] std::string why_not_served(const announce::AnnouncerSet& sidecars, Instant since);

/// Returns "on standby" or "ejected" if the task is accepted, but no HAProxy sends it requests. Otherwise returns an
/// empty text. This allocates nothing.
[[nodiscard]] std::string_view why_idle(const announce::AnnouncerSet& sidecars);

/// Returns true if the sidecars say that an operator has taken the task out, and nothing else keeps it out.
[[nodiscard]] bool is_out_only_by_operator(const announce::AnnouncerSet& sidecars);

/// Returns the row of `shoal servers` for one service at one sidecar.
[[nodiscard]] admin::Server server_row(const SidecarAnswer& sidecar, const admin::ServiceRow& service,
                                       const TaskCondition& own);

/// Adds the answers to a status that already lists its services.
void fill_answers(const announce::AnnouncerSet& sidecars, Instant now, admin::TaskStatus& task);

}  // namespace shoal::status
