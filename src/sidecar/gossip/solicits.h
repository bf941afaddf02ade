// Solicits sends the "solicit" query, with which the sidecar beside HAProxy asks a task (the process that runs a user's
// server) to announce its server's address and state again. A task is solicited when it joins, and every
// `solicit_interval` for as long as is_known_well() is false.
//
// Solicits also guard against forged announcements. The first announcement after a task starts stays unconfirmed (see
// registry.h) until the member responds to a solicit sent to its gossip address. No work on the server begins before
// then, which costs only one round trip. A shoal member must echo our nonce; from any other member, any response will
// do. A stock serf agent may never respond. It is trusted once it has stayed alive for `quiet_peer_after`, because
// gossip would have declared it failed if no member of that name answered at that address.
//
// Finally, a task is solicited when it must prove that it still owns its address (see Endpoints), even if gossip
// reports it as failed or it is known only from the state file. These solicits time out sooner.
//
// A task has a Registry record for each of its backends, and one response covers them all. An `index` below always
// refers to the task's first record.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string_view>
#include <utility>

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

  // The new interval applies from the next periodic round.
  void set_interval(Duration interval) { options_.solicit_interval = interval; }

  /// Queues a solicit for the task. If `first` is true, it goes into the priority queue.
  void want(std::uint32_t index, bool first);
  /// Cancels the retries of the task's solicit in flight. A queued solicit stays queued, but is sent only if it is
  /// still needed.
  void stop(std::uint32_t index);
  /// Sends queued solicits, up to the limit on solicits in flight.
  void start_wanted(Instant now, TaskOutbox& out);

  /// Processes a response. Returns the task's index if the response comes from the task that was solicited and carries
  /// a nonce, and Registry::kNone otherwise.
  std::uint32_t on_answer(Instant now, std::uint64_t token, std::string_view from, Bytes payload, TaskOutbox& out);
  void on_deadline(Instant now, TaskOutbox& out);

  [[nodiscard]] Instant next_deadline() const;
  /// Returns true if the task has a confirmed, up-to-date announcement, and the sidecar has not lost contact with it.
  [[nodiscard]] static bool is_known_well(const TaskRecord& record);

 private:
  /// Asking tracks one solicit in flight. All of its attempts use the same nonce.
  struct Asking {
    std::uint32_t fact = 0;
    // Each attempt has its own token, which the caller passes to on_answer() with the response.
    InlineVector<std::uint64_t, 5> tokens;
    Instant first_try{};
    std::uint64_t nonce = 0;
    std::uint32_t tries = 0;
    bool is_brief = false;  // True if the solicit only checks who owns an address, and uses the shorter timeouts.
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
  [[nodiscard]] std::size_t room_for(bool is_first) const;
  /// Returns true if the tasks with this token (see docs/reference/tokens.md) may have another solicit in flight.
  [[nodiscard]] bool has_quota(std::uint64_t token_id, bool is_first) const;
  void start(Instant now, std::uint32_t index, bool is_first, TaskOutbox& out);
  void ask(Instant now, Asking& asking, TaskOutbox& out);
  void ask_on(Instant now, TaskOutbox& out);
  void take(Instant now, std::uint32_t index, const announce::Announcement& said);

  TalkOptions options_;
  Registry& registry_;
  Rng rng_;
  FixedVector<Asking> asking_;
  Ring<std::uint32_t> wanted_;        // This is the normal queue. A task is in each queue at most once.
  Ring<std::uint32_t> wanted_first_;  // This is the priority queue, mainly for unconfirmed announcements.
  ZeroedArray<Queued> queued_;        // Records, for each task index, which queues the task is in.
  Instant next_round_;                // The next periodic round of solicits starts at this time.
  std::uint64_t next_token_ = 1;
  // These tasks have had their turn while their token had no quota. The key is false for the priority queue, and then
  // has the id of the token.
  std::map<std::pair<bool, std::uint64_t>, std::deque<std::uint32_t>> deferred_;
};

}  // namespace shoal::sidecar
