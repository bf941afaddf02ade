// Gossip's verdict that a task has failed may be other members' word, who cannot reach it. A task that answers this
// sidecar is alive: it is asked again and again, and counts as failed only when it stops answering.
//
// The report waits for the first answer only while the task's lifeline is open. Otherwise it takes effect at once, and
// an answer undoes it.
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

  /// Passes gossip's news on to the queries, unless it has to wait.
  void on_member(Instant now, const Member& member, TaskOutbox& out);
  /// The task with this first record has answered a solicit. True if people are to be warned now.
  [[nodiscard]] bool on_answer(Instant now, std::uint32_t index, TaskOutbox& out);
  void on_deadline(Instant now);
  [[nodiscard]] Instant next_deadline() const { return disputed_.empty() ? kNever : next_round_at_; }

 private:
  struct Dispute {
    std::uint8_t rounds;  // Since its last answer. Counting them makes a pause of the sidecar harmless.
    bool was_never_away;  // Its lifeline was open all along.
  };
  void dispute(Instant now, std::uint32_t index, Dispute begun);
  void fail(Instant now, std::uint32_t index);

  Registry& registry_;
  Queries& queries_;
  IndexSet disputed_;
  ZeroedArray<Dispute> disputes_;  // By record.
  Instant next_round_at_ = kNever;
};

}  // namespace shoal::sidecar
