// What HAProxy answers to the commands of a step: done, to be tried again, or refused.
#pragma once

#include <string_view>

#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "sidecar/batch.h"
#include "sidecar/reporter.h"
#include "sidecar/ring_positions.h"
#include "sidecar/server_table.h"
#include "sidecar/shared.h"
#include "sidecar/slot_allocator.h"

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
  /// The server's step cannot be taken now. It is tried again after a pause, and a new reason is logged.
  void refuse(Instant now, Server& server, haproxy::Outcome why, std::string_view text, Reporter& report) const;

 private:
  void on_refusal(Instant now, Server& server, const haproxy::SessionEvent& event, Reporter& report);

  const RingPositions& positions_;
  const RetryPolicy& retry_policy_;
  const haproxy::RuntimeSession& session_;
  ServerTable& table_;
  SlotAllocator& slots_;
  const Batch& batch_;
  ProxyCounts& counts_;
};

}  // namespace shoal::sidecar
