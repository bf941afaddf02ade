// FailureReports double-checks gossip's reports that a task has failed, which may mean only that other members cannot
// reach the task. The sidecar queries such a task repeatedly, and treats it as alive for as long as it responds.
//
// If the task's lifeline (its idle TCP connection to the sidecar) is open, the report is deferred until a query goes
// unanswered. Otherwise the report takes effect at once, and a later response reverses it.
//
// A task announces its departure before it leaves the cluster. So if gossip reports the leave of a task that has not
// departed, the report may be about an earlier run of that name, and is deferred in the same way.
#pragma once

#include <cstdint>

#include "base/containers.h"
#include "base/index_set.h"
#include "base/time.h"
#include "sidecar/gossip/queries.h"

namespace shoal::sidecar {

class FailureReports {
 public:
  FailureReports(Registry& registry, Queries& queries)
      : registry_(registry), queries_(queries), disputed_(registry.capacity()), disputes_(registry.capacity()) {}

  /// Forwards a membership change to Queries, unless it is a report that must be deferred.
  void on_member(Instant now, const Member& member, TaskOutbox& out);
  /// Records that a task has responded to a query. `index` is its first Registry record (it has one per backend).
  /// Returns true if the caller should log a warning about a false failure report.
  [[nodiscard]] bool on_answer(Instant now, std::uint32_t index, TaskOutbox& out);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return disputed_.empty() ? kNever : next_round_at_; }

 private:
  struct Dispute {
    // Counts timer ticks since the task's last response. Unlike elapsed time, ticks do not add up while the sidecar is
    // paused.
    std::uint8_t rounds;
    bool was_never_away;  // True if the report was deferred, and false if it took effect and a response reversed it.
    MemberStatus reported = MemberStatus::kFailed;
  };
  void dispute(Instant now, std::uint32_t index, Dispute begun);
  void fail(Instant now, std::uint32_t index);

  Registry& registry_;
  Queries& queries_;
  IndexSet disputed_;
  ZeroedArray<Dispute> disputes_;  // The index is that of the task's Registry record.
  Instant next_round_at_ = kNever;
};

}  // namespace shoal::sidecar
