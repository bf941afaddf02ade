// Questions sends serf queries, and matches each response with a token that the caller chose.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "announce/codec.h"
#include "announce/member.h"
#include "base/containers.h"
#include "serf/node.h"

namespace shoal::gossip {

/// A Question is a serf query for which only the first response is used.
struct Question {
  std::uint64_t token = 0;
  announce::Route route = announce::Route::kDirectUdp;
  Endpoint to;
  std::string_view node;
  std::string_view query;
  Bytes payload;
  Duration timeout = 5s;
};

class Questions {
 public:
  /// If more than this many questions await a response, the oldest is forgotten.
  static constexpr std::size_t kOpenMax = 512;
  /// A serf node drops queries whose Lamport time is too old. So a question with Route::kPushPullThenUdp is deferred
  /// until a push/pull (a full state exchange) has synchronized our clock with the recipient's. If this many are
  /// already deferred, further questions are sent at once.
  static constexpr std::size_t kDeferredMax = 4;

  /// The text that `question.query` refers to must outlive this object.
  void ask(Instant now, const Question& question, serf::Node& node, serf::Outbox& out);

  /// Returns true if a question is waiting for a push/pull with `to` to end.
  [[nodiscard]] bool has_deferred(const Endpoint& to) const { return find_deferred(to) < deferred_.size(); }
  /// Sends one question that was deferred for `to`. REQUIRES: has_deferred(to).
  void send_deferred(Instant now, const Endpoint& to, serf::Node& node, serf::Outbox& out);

  /// Forgets the question that was sent as `query` and returns its token, or nullopt if the query is unknown.
  [[nodiscard]] std::optional<std::uint64_t> take_answered(serf::QueryToken query);

  /// Returns true if a direct (not broadcast) question could not be sent.
  [[nodiscard]] bool has_failed() const { return !failed_.empty(); }
  /// Pops the token of the latest question that could not be sent. REQUIRES: has_failed().
  [[nodiscard]] std::uint64_t take_failed();

 private:
  struct Open {
    serf::QueryToken query = 0;
    std::uint64_t token = 0;
  };
  /// A deferred question owns copies of the node name and the payload, because the caller's buffers are valid only
  /// during `ask`.
  struct Deferred {
    Question question;
    serf::NodeName node;
    FixedBytes<announce::kPayloadBytesMax> payload;
  };

  void send_direct(Instant now, const Question& question, serf::Route route, serf::Node& node, serf::Outbox& out);
  void defer(Instant now, const Question& question, serf::Node& node, serf::Outbox& out);
  void broadcast(Instant now, const Question& question, serf::Node& node, serf::Outbox& out);
  void add_open(serf::QueryToken query, std::uint64_t token);
  [[nodiscard]] std::size_t find_deferred(const Endpoint& to) const;

  FixedVector<Open> open_{kOpenMax};
  FixedVector<Deferred> deferred_{kDeferredMax};
  FixedVector<std::uint64_t> failed_{kOpenMax};
};

}  // namespace shoal::gossip
