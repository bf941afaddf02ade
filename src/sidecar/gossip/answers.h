// What a task is answered: pure functions of what it asked, what is known of it, and what HAProxy shows.
//
//   statement              accepted means
//   ready                  Standing::in_rotation
//   unready, departing     Standing::out
//   depart                 Standing::out (and `drained` as it says)
#pragma once

#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

enum class QueryKind : std::uint8_t { kAnnounce, kDepart };

struct Question {
  QueryKind kind = QueryKind::kAnnounce;
  announce::TaskState state = announce::TaskState::kReady;  // Of an announce, as the next one.
  std::uint64_t start_id = 0;
};

inline constexpr std::string_view kHasDeparted = "this instance of the node has departed; restart it to announce again";

/// HAProxy is as the task wants it, or will not be without a change: there is nothing to wait for.
[[nodiscard]] bool is_settled(const Question& asked, const TaskRecord& record, const announce::Standing& standing);

/// As it stands now. `is_pending`: it is not settled, and has waited as long as it may.
[[nodiscard]] announce::AnnounceAnswer answer_announce(const Question& asked, const TaskRecord& record,
                                                       const announce::Standing& standing, bool is_pending);
[[nodiscard]] announce::DepartAnswer answer_depart(const announce::Standing& standing, bool is_pending);

}  // namespace shoal::sidecar
