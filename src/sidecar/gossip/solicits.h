// Asks tasks to say again what they are: each one that appears, every `solicit_interval` those that are not known well,
// and at once whoever claims something.
//
// Claims: only the member itself can say that an announcement in its name is its own. The first announcement of a start
// is therefore a claim (registry.h) until the member has answered a solicit sent to that address: with our nonce if it
// is shoal, at all if it is not. One round trip, so nothing is done in parallel with it. A peer that is not shoal and
// never answers (a stock agent whose script only announces) is believed once it has stayed alive for `quiet_peer_after`
// since: the gossip layer's probes go to that same address and name.
//
// A task of which Endpoints wants a proof is asked too, briefly, even if it is called failed or only remembered.
//
// One answer is for all backends of a task. An index is that of a node's first record.
#pragma once

#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "base/bytes.h"
#include "base/containers.h"
#include "base/rng.h"
#include "base/time.h"
#include "sidecar/gossip/task_outbox.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class Solicits final {
 public:
  Solicits(const TalkOptions& options, Registry& registry, Rng rng, Instant now);

  void set_interval(Duration interval) { options_.solicit_interval = interval; }  // From the next round on.

  /// To be asked as soon as there is room; `first`: before the others.
  void want(std::uint32_t index, bool first);
  /// It is gone: what is under way is not repeated. In a queue it may stay: its turn checks for a reason to ask.
  void stop(std::uint32_t index);
  /// Asks those that are wanted, as many as may be under way.
  void start_wanted(Instant now, TaskOutbox& out);

  /// Returns the task that has proved itself with that; Registry::kNone if none has.
  std::uint32_t on_answer(Instant now, std::uint64_t token, std::string_view from, Bytes payload, TaskOutbox& out);
  void on_deadline(Instant now, TaskOutbox& out);

  [[nodiscard]] Instant next_deadline() const;
  /// The task has announced, with a confirmed claim, in its present life.
  [[nodiscard]] static bool is_known_well(const TaskRecord& record);

 private:
  /// A solicit under way; several tries of it share one record and one nonce.
  struct Asking {
    std::uint32_t fact = 0;
    InlineVector<std::uint64_t, 5> tokens;  // One for each try.
    Instant first_try{};
    std::uint64_t nonce = 0;
    std::uint32_t tries = 0;
    bool is_brief = false;  // It is asked only for a proof.
    Instant next_try{};
  };

  struct Queued {
    bool in_wanted;
    bool in_wanted_first;
  };

  [[nodiscard]] bool is_asking(std::uint32_t index) const;
  [[nodiscard]] bool is_asked_for_proof(std::uint32_t index) const;
  [[nodiscard]] bool lacks_proof(Instant now, std::uint32_t index) const;
  [[nodiscard]] bool has_reason(std::uint32_t index) const;
  void ask(Instant now, Asking& asking, TaskOutbox& out);
  void ask_on(Instant now, TaskOutbox& out);
  void take(Instant now, std::uint32_t index, const announce::Announcement& said);

  TalkOptions options_;
  Registry& registry_;
  Rng rng_;
  FixedVector<Asking> asking_;
  Ring<std::uint32_t> wanted_;        // Records to be asked, each at most once in each queue.
  Ring<std::uint32_t> wanted_first_;  // Claims.
  ZeroedArray<Queued> queued_;        // By record.
  Instant next_round_;                // To all tasks that are not known well.
  std::uint64_t next_token_ = 1;
};

}  // namespace shoal::sidecar
