// Builds the sidecar's responses to a task's queries, from the task's record and the status of its server in HAProxy (a
// Standing). The sidecar runs beside HAProxy, and a task is the parent process of the user's server. These functions
// have no side effects.
//
//   the task's query                   is accepted when
//   announce "ready"                   the server is in rotation
//   announce "unready" or "departing"  the server is out of rotation
//   depart                             the server is out of rotation; the response also says whether it is drained
#pragma once

#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

enum class QueryKind : std::uint8_t { kAnnounce, kDepart };

struct Question {
  QueryKind kind = QueryKind::kAnnounce;
  announce::TaskState state = announce::TaskState::kReady;  // `state` and `start_id` apply only to kAnnounce.
  std::uint64_t start_id = 0;
};

inline constexpr std::string_view kHasDeparted = "this instance of the node has departed; restart it to announce again";

/// Returns true if the response can be sent without further waiting, because the server either has reached the
/// requested state or is blocked from reaching it.
[[nodiscard]] bool is_settled(const Question& asked, const TaskRecord& record, const announce::Standing& standing);

/// Builds the response from the current state. `is_pending` means that the wait timed out before is_settled() became
/// true.
[[nodiscard]] announce::AnnounceAnswer answer_announce(const Question& asked, const TaskRecord& record,
                                                       const announce::Standing& standing, bool is_pending);
[[nodiscard]] announce::DepartAnswer answer_depart(const announce::Standing& standing, bool is_pending);

}  // namespace shoal::sidecar
