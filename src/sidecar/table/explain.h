// Builds the messages that explain why the HAProxy server of a `shoal task` process is not in the desired state, and
// what the user should change.
#pragma once

#include <string_view>

#include "announce/messages.h"
#include "base/joined.h"
#include "sidecar/policy/desired_state.h"
#include "sidecar/table/server.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// Sets the reason in a server's status (`standing`). The message is the concatenation of `parts`.
template <typename... Parts>
void because(announce::Standing& standing, announce::Reason reason, const Parts&... parts) {
  standing.reason = reason;
  standing.reason_text = joined<announce::ReasonText>(parts...);
  standing.by_operator = standing.is_haproxy_unreachable = false;
}
/// Like because(), for a server that an operator has taken out. `parts` complete the sentence "an operator ...".
template <typename... Parts>
void because_an_operator(announce::Standing& standing, const Parts&... parts) {
  because(standing, announce::Reason::kFix, announce::kOperatorPrefix, parts...);
  standing.by_operator = true;
}
/// Returns the name of the setting that selects this task's backend, for use in messages.
[[nodiscard]] const char* pool_setting(const TaskRecord& record);
void explain_objection(const TaskRecord& record, const Policy& policy, Objection objection,
                       announce::Standing& standing);
/// Returns a phrase that explains why a server has left rotation.
[[nodiscard]] std::string_view why_out(Cause cause);
[[nodiscard]] announce::ReasonText needs_admin_level_text(std::string_view socket);
void explain_reach(const TaskRecord& record, announce::Standing& standing);
void explain_refusal(const Server& server, bool has_slots, std::string_view socket, announce::Standing& standing);

}  // namespace shoal::sidecar
