// Queries to a single node on behalf of an operator's command. Each is sent twice by UDP, then once by TCP in case UDP
// is blocked, and ends with the first response to any of these attempts or with a timeout.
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
  static constexpr std::size_t kPendingMax = 48;

  struct Request {
    std::string_view node;
    Endpoint to;
    std::string_view query;  // One of the constants in messages.h: it is not copied.
    Bytes payload;
    std::array<Duration, 3> waits{};  // After each attempt. Those before a retry get jitter.
    Instant deadline = kNever;        // May end the query before its waits do.
  };

  /// Two objects with different `lane`s have no token in common.
  explicit DirectQueries(Rng rng, std::size_t pending_max = kPendingMax, std::uint8_t lane = 0)
      : rng_(rng), next_token_(kFirstToken | std::uint64_t{lane} << kLaneShift), pending_(pending_max) {}

  /// Tells the tokens of this class from those of announcements and solicits, which count up from 1.
  [[nodiscard]] static bool owns(std::uint64_t token) { return token >= kFirstToken; }
  /// It is of this very object.
  [[nodiscard]] bool has_given(std::uint64_t token) const { return token >> kLaneShift == next_token_ >> kLaneShift; }

  /// The query's token; nothing when too many are pending. Its first attempt is due at once.
  [[nodiscard]] std::optional<std::uint64_t> start(Instant now, const Request& request);
  /// Whether this response ends a pending query. False for a late one, and for one from another node.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from);
  /// The next attempt that is due. Its payload is valid until the next call of any method.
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
