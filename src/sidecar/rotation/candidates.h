// Builds a Candidate: the facts from which decide() determines whether one server of one HAProxy should be in rotation.
// A Candidate combines the state of the `shoal task` process that runs the server (if any), whether another program may
// have taken over the server's address, and what HAProxy reports. These functions are pure.
#pragma once

#include "base/time.h"
#include "sidecar/policy/decide.h"
#include "sidecar/table/server_table.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// Returns the drain or maintenance, if any, that an operator has set on the server through HAProxy's socket.
[[nodiscard]] Mark mark_on(const Server& server);

/// `is_atomic` is true if all changes take effect together, as when shoal writes haproxy.cfg and HAProxy reloads it.
[[nodiscard]] Candidate candidate_of(Instant now, const Server& server, const ServerTable& table,
                                     const GoalInputs& inputs, bool is_atomic);

}  // namespace shoal::sidecar
