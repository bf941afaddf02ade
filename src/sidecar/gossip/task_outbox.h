// The bounds of the conversation with the tasks (queries.h, solicits.h), and what it wants done.
#pragma once

#include <cstddef>
#include <cstdint>
#include <variant>

#include "announce/member.h"
#include "announce/message_outbox.h"
#include "announce/messages.h"
#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::sidecar {

struct TalkOptions {
  std::size_t queries_max = 256;  // Waiting for HAProxy; one more is answered `pending` at once.
  std::size_t held_max = 16;      // From unknown nodes; one more is refused at once.
  std::size_t solicits_max = 64;  // In flight; half of them are kept for claims.
  bool allow_loopback = false;    // Gossip itself is on loopback.
  Duration solicit_interval = 30s;
  Duration pending_after = 4s;  // Below the query's Timeout of 5 s.
  Duration hold_unknown = 3s;
  Duration quiet_peer_after = 5s;
  bool takes_lifelines = false;  // The shell keeps the connections that tasks hold: Sidecar::on_lifeline.
};

/// The answer to one query. Each query gets exactly one.
struct Answer {
  std::uint64_t query_ref = 0;
  Bytes payload;  // In the outbox's arena.
};
/// Ask this task to announce again; its answer comes back as `on_solicit_answer` with the same token.
struct Solicit {
  std::uint64_t token = 0;
  announce::NodeName node;
  Endpoint to;
  Bytes payload;  // In the outbox's arena.
  announce::Route route = announce::Route::kDirectUdp;
};
/// A query came from a node that is not known yet: do a push/pull with it.
struct PushPull {
  announce::NodeName node;
  Endpoint with;
};
/// For the log: this task has said that it goes.
struct TaskDeparts {
  announce::NodeName node;
};

using TaskEffect = std::variant<Answer, Solicit, PushPull, TaskDeparts>;

class TaskOutbox final : public announce::MessageOutbox<TaskEffect> {
 public:
  /// One step answers each waiting and each held query at most once, and the one that came; each of these may be a
  /// depart. It sends each solicit at most once.
  explicit TaskOutbox(const TalkOptions& of)
      : MessageOutbox(of.queries_max + of.held_max + of.solicits_max + 1,
                      of.queries_max + 2 * of.held_max + of.solicits_max + 3) {}
};

}  // namespace shoal::sidecar
