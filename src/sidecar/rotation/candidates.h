// Gathers what `decide` needs to know of one HAProxy's server: from its task or the lack of one, from Endpoints, and
// from what HAProxy shows. Pure.
#pragma once

#include "base/time.h"
#include "sidecar/policy/decide.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// What an operator has set on HAProxy's socket.
[[nodiscard]] Mark mark_on(const Server& server);

/// `is_atomic`: see BackendPolicy.
[[nodiscard]] Candidate candidate_of(Instant now, const Server& server, const ServerTable& table,
                                     const GoalInputs& inputs, bool is_atomic);

}  // namespace shoal::sidecar
