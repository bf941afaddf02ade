// Sends this node's questions as serf queries, and matches each response with the token that the asker chose.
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

/// A question is a query of which only the first response counts.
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
  /// If more questions are open, the oldest is forgotten.
  static constexpr std::size_t kOpenMax = 512;
  /// If more questions want a push/pull first, they are sent without one.
  static constexpr std::size_t kDeferredMax = 4;

  /// The text that `question.query` refers to must outlive this object.
  void ask(Instant now, const Question& question, serf::Node& node, serf::Outbox& out);

  /// Returns true if a question waits for the end of a push/pull with this address.
  [[nodiscard]] bool has_deferred(const Endpoint& to) const { return find_deferred(to) < deferred_.size(); }
  /// Sends one such question. REQUIRES: has_deferred(to).
  void send_deferred(Instant now, const Endpoint& to, serf::Node& node, serf::Outbox& out);

  /// Closes the question that was sent as this query, and returns its token.
  [[nodiscard]] std::optional<std::uint64_t> take_answered(serf::QueryToken query);

  /// Returns true if a question could not be sent.
  [[nodiscard]] bool has_failed() const { return !failed_.empty(); }
  /// Returns the token of the latest such question. REQUIRES: has_failed().
  [[nodiscard]] std::uint64_t take_failed();

 private:
  struct Open {
    serf::QueryToken query = 0;
    std::uint64_t token = 0;
  };
  /// A deferred question has copies of the name and the payload, which the asker only lends.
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
