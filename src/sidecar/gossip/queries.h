// What tasks say and ask: judges each `announce` and `depart`, puts what is true and new into the registry, where the
// core acts on it, and answers when HAProxy has done it.
//
// Who may speak: the query's source node must be a member (alive or suspect for an announce, in any status for a
// depart), and the query's Addr:Port that member's own. A node that is not known yet is held for up to 3 s while a
// push/pull asks its address (one at a time for each address, 4 in all, 10 a minute). Whatever is wrong is answered in
// words.
//
// The first announcement of a start is only a claim until the member has confirmed it (solicits.h).
//
// News: within one start the higher seq; another start_id if it is higher, or if the known start was seen to end. What
// is stale, or follows the depart of its own start, is answered with what stands and changes nothing. start_id 0 (a Go
// peer) has no order: there the last word wins. The rule is StartHistory::freshness.
//
// Answers: accepted when the Standing says so (answers.h), refused when it gives a reason, `pending` after 4 s. A
// repetition while one waits is answered together with it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "announce/codec.h"
#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "base/time.h"
#include "sidecar/gossip/answers.h"
#include "sidecar/gossip/solicits.h"
#include "sidecar/gossip/task_outbox.h"
#include "sidecar/gossip/waiting_queries.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

/// A member of the cluster as gossip tells it.
struct Member {
  std::string_view name;
  Endpoint gossip;
  MemberStatus status = MemberStatus::kReaped;
  bool is_shoal = false;    // Understands shoal's own fields.
  bool is_task = false;     // Tag role=task: gets solicits.
  TagMarks tags;            // Policy::members has marked them.
  std::uint64_t token = 0;  // This is the id of the token that the member has proved, or 0.
  bool is_hearsay = false;  // True if any member's gossip can set `status`, which is the case without tokens.
};

/// A query as it came in. All of it is borrowed for the call.
struct Query {
  std::uint64_t ref = 0;  // The caller's; given back with the answer.
  std::string_view name;  // kAnnounceQuery or kDepartQuery.
  std::string_view source_node;
  Endpoint source;  // Addr and Port inside the query, not where the datagram came from.
  Bytes payload;
  bool is_allowed = true;  // By gossip.allow. A node at another address will never be a member.
};

/// Whoever knows what HAProxy shows of a task's server.
class Standings {
 public:
  [[nodiscard]] virtual announce::Standing standing(const TaskRecord& record) const = 0;

 protected:
  ~Standings() = default;
};

class Queries final {
 public:
  Queries(const TalkOptions& options, Registry& registry, Solicits& solicits, const Standings& standings, Instant now);

  /// At each change of a member's status, address or tags. Failing or leaving ends the known start: its next
  /// announcement is news again and its claim has to be confirmed again.
  void on_member(Instant now, const Member& member, TaskOutbox& out);
  void on_query(Instant now, const Query& query, TaskOutbox& out);
  /// Whenever the standing of that node may have changed.
  void on_standing(std::uint32_t index, const announce::Standing& standing, TaskOutbox& out);
  void on_deadline(Instant now, TaskOutbox& out);

  [[nodiscard]] Instant next_deadline() const;
  /// Not answered yet.
  [[nodiscard]] std::size_t waiting() const { return waiting_.size() + held_.size(); }

 private:
  /// A query from a node that is not known yet.
  struct Held {
    std::uint64_t ref = 0;
    QueryKind kind = QueryKind::kAnnounce;
    announce::NodeName node;
    Endpoint source;
    FixedBytes<announce::kPayloadBytesMax> payload;
    Instant until{};
  };
  struct PushPullUnderWay {
    Endpoint with;
    Instant until{};
  };

  [[nodiscard]] std::uint32_t find_member(std::string_view node) const;
  void forget(std::uint32_t index, TaskOutbox& out);
  void judge(Instant now, QueryKind kind, std::uint64_t ref, std::uint32_t index, const Endpoint& source, Bytes payload,
             TaskOutbox& out);
  // `first`: the node's first record; the word may be of a further one.
  void judge_announcement(Instant now, std::uint64_t ref, std::uint32_t first, Bytes payload, TaskOutbox& out);
  void judge_departure(Instant now, std::uint64_t ref, std::uint32_t first, Bytes payload, TaskOutbox& out);
  void refuse_stale(std::uint64_t ref, std::uint32_t first, Freshness judged, TaskOutbox& out);
  void hold(Instant now, QueryKind kind, const Query& query, TaskOutbox& out);
  void ask_address(Instant now, const announce::NodeName& node, const Endpoint& address, TaskOutbox& out);
  void release_held(Instant now, std::uint32_t index, TaskOutbox& out);

  void wait_or_answer(Instant now, const Question& asked, std::uint64_t ref, std::uint32_t index,
                      const announce::Standing& standing, TaskOutbox& out);
  void answer(const Question& asked, std::uint64_t ref, const TaskRecord& record, const announce::Standing& standing,
              TaskOutbox& out, bool is_pending = false) const;
  void answer_pending(const Question& asked, std::uint64_t ref, const TaskRecord& record, TaskOutbox& out) const;
  static void refuse(QueryKind kind, std::uint64_t ref, announce::Reason reason, std::string_view text,
                     TaskOutbox& out);

  TalkOptions options_;
  Registry& registry_;
  Solicits& solicits_;
  const Standings& standings_;
  WaitingQueries waiting_;
  FixedVector<Held> held_;
  InlineVector<PushPullUnderWay, 4> push_pulls_;
  std::uint32_t push_pull_tokens_ = 10;  // A bucket of 10, one more each 6 s: 10 a minute.
  Instant push_pull_refilled_;
};

}  // namespace shoal::sidecar
