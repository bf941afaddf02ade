// DirectQueries sends queries to single nodes on behalf of an operator's command. A query gets up to three attempts:
// two by UDP, then one by TCP in case UDP is blocked. It ends with the first response to any attempt, or with a
// timeout.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "announce/announcer_effects.h"
#include "base/containers.h"
#include "base/rng.h"

namespace shoal::announce {

class DirectQueries {
 public:
  // This must hold at least 40 queries: one to each of 32 sidecars, and 8 to tasks (see app/control/steer_api.cc).
  static constexpr std::size_t kPendingMax = 48;

  struct Request {
    std::string_view node;
    Endpoint to;
    std::string_view query;  // The query's name is not copied, so pass one of the constants in messages.h.
    Bytes payload;
    std::array<Duration, 3> waits{};  // waits[i] is the timeout of attempt i. The first two get jitter.
    Instant deadline = kNever;        // The query times out at this time even if attempts remain.
  };

  /// Each query is identified by a token. Instances with different values of `lane` never issue the same token.
  explicit DirectQueries(Rng rng, std::size_t pending_max = kPendingMax, std::uint8_t lane = 0)
      : rng_(rng), next_token_(kFirstToken | std::uint64_t{lane} << kLaneShift), pending_(pending_max) {}

  /// Returns true if any DirectQueries issued `token`. The tokens of other queries, such as announcements, count up
  /// from 1.
  [[nodiscard]] static bool owns(std::uint64_t token) { return token >= kFirstToken; }
  /// Returns true if this instance issued `token`.
  [[nodiscard]] bool has_given(std::uint64_t token) const { return token >> kLaneShift == next_token_ >> kLaneShift; }

  /// Returns the new query's token, or nullopt if too many queries are pending. The first attempt is due immediately.
  [[nodiscard]] std::optional<std::uint64_t> start(Instant now, const Request& request);
  /// Returns true if the response completes a pending query, and false if it is late or comes from the wrong node.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from);
  /// Returns the next attempt that is due. Its payload is valid until the next call of any method.
  [[nodiscard]] std::optional<SendQuery> poll_send(Instant now);
  /// Ends the next query that has timed out, and returns its token.
  [[nodiscard]] std::optional<std::uint64_t> poll_timeout(Instant now);
  [[nodiscard]] Instant next_deadline() const;

 private:
  static constexpr std::uint64_t kFirstToken = std::uint64_t{1} << 63;
  static constexpr int kLaneShift = 55;

  struct Pending {
    std::uint64_t token = 0;
    NodeName node;
    Endpoint to;
    std::string_view query;
    FixedBytes<kPayloadBytesMax> payload;
    std::array<Duration, 3> waits{};
    std::size_t attempts = 0;
    Instant retry_at = kNever;
    Instant deadline = kNever;
  };

  Rng rng_;
  std::uint64_t next_token_;
  FixedVector<Pending> pending_;
};

}  // namespace shoal::announce
