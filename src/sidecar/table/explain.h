// Why a server is not where its task wants it, in words that name what to change.
#pragma once

#include <string_view>

#include "announce/messages.h"
#include "sidecar/policy/desired_state.h"
#include "sidecar/table/server.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

__attribute__((format(printf, 3, 4))) void because(announce::Standing& standing, announce::Reason reason,
                                                   const char* format, ...);
/// Where a pool is chosen.
[[nodiscard]] const char* pool_setting(const TaskRecord& record);
void explain_objection(const TaskRecord& record, const Policy& policy, Objection objection,
                       announce::Standing& standing);
/// As the reason why a server has left rotation.
[[nodiscard]] std::string_view why_out(Cause cause);
void explain_reach(const TaskRecord& record, announce::Standing& standing);
void explain_refusal(const Server& server, bool has_slots, std::string_view socket, announce::Standing& standing);

}  // namespace shoal::sidecar
