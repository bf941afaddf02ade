// StepReplies handles HAProxy's replies to the commands that change a server. Each reply means that the command
// succeeded, should be retried, or was refused.
#pragma once

#include <string_view>

#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/runtime/batch.h"
#include "sidecar/runtime/ring_positions.h"
#include "sidecar/runtime/shared.h"
#include "sidecar/runtime/slot_allocator.h"
#include "sidecar/table/reporter.h"
#include "sidecar/table/server_table.h"

namespace shoal::sidecar {

class StepReplies {
 public:
  StepReplies(const RingPositions& positions, const RetryPolicy& retry_policy, const haproxy::RuntimeSession& session,
              ServerTable& table, SlotAllocator& slots, const Batch& batch, ProxyCounts& counts)
      : positions_(positions),
        retry_policy_(retry_policy),
        session_(session),
        table_(table),
        slots_(slots),
        batch_(batch),
        counts_(counts) {}

  void on_reply(Instant now, const haproxy::SessionEvent& event, Reporter& report);
  /// Records that a change to the server was refused, and schedules a retry after a backoff. Logs the reason if it
  /// differs from the previous reason.
  void refuse(Instant now, Server& server, haproxy::Outcome why, std::string_view text, Reporter& report) const;

 private:
  const RingPositions& positions_;
  const RetryPolicy& retry_policy_;
  const haproxy::RuntimeSession& session_;
  ServerTable& table_;
  SlotAllocator& slots_;
  const Batch& batch_;
  ProxyCounts& counts_;
};

}  // namespace shoal::sidecar
