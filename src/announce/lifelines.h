// Lifelines decides when a `shoal task` process opens its lifelines. A lifeline is an idle TCP connection to the
// sidecar beside a HAProxy. If the task is killed, the kernel closes the connection, so the sidecar notices long before
// gossip would.
//
// A connection that fails to open, or that the sidecar closes, is retried with exponential backoff.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "base/containers.h"
#include "base/endpoint.h"
#include "base/rng.h"
#include "base/time.h"

namespace shoal::announce {

/// This class does no I/O. The caller must pass an empty `out` to on_deadline(), and `now` must never decrease.
class Lifelines {
 public:
  static constexpr std::size_t kMost = 64;  // This matches the maximum number of sidecars that Announcer tracks.
  /// The first attempt is delayed because a sidecar accepts few new connections at a time. Many tasks may start
  /// together, and their lifelines must not crowd out the connections with which they join the cluster.
  static constexpr Duration kFirstWait = 500ms;
  // The retry delay grows between these bounds. A long delay is acceptable, because gossip still detects a dead task.
  static constexpr Duration kRetryMin = 1s;
  static constexpr Duration kRetryMost = 5min;

  /// Open instructs the caller to connect to `to` and identify this task by sending the query `lifeline`. The caller
  /// reports the result by passing `number` to on_open() or on_end().
  struct Open {
    std::uint64_t number = 0;
    Endpoint to;
    std::string_view sidecar{};  // The view is valid until the next call of offer() or withdraw().
  };
  using Outbox = InlineVector<Open, kMost>;

  explicit Lifelines(Rng rng) : rng_(rng) {}

  /// Records that a sidecar is alive and accepts lifelines. A repeated call has no effect unless the address changed.
  void offer(Instant now, std::string_view sidecar, const Endpoint& at);
  /// Stops connecting to a sidecar that has failed or left. The caller must leave an existing connection open, because
  /// the sidecar may still be running and would conclude from the close that this task has died.
  void withdraw(std::string_view sidecar);

  void on_open(Instant now, std::uint64_t number);
  /// Records that the connection could not be opened, or that the sidecar closed it.
  void on_end(Instant now, std::uint64_t number);
  void on_deadline(Instant now, Outbox& out);

  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] std::size_t held() const;
  /// Returns false if withdraw() was called for the sidecar of this connection.
  [[nodiscard]] bool is_wanted(std::uint64_t number) const;

 private:
  struct Line {
    NodeName sidecar;
    Endpoint at;
    std::uint64_t number = 0;  // This identifies the pending or open connection. It is 0 if there is no connection.
    Instant held_since = kNever;
    Instant next_try = kNever;
    std::uint32_t failures = 0;
  };
  [[nodiscard]] Line* find(std::uint64_t number);

  Rng rng_;
  FixedVector<Line> lines_{kMost};
  std::uint64_t last_number_ = 0;
};

}  // namespace shoal::announce
