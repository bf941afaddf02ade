// A task's lifelines: to each sidecar that offers it one TCP connection on which nobody speaks. When the task is killed
// the kernel ends it, and the sidecar knows at once, long before gossip does.
//
//   offered --a moment--> opening --> held --ended by the other side--> opening again, each time later
//                            '--failed--> again, each time later
//
// The moment is there for those that start together: a sidecar takes few connections at a time, and the joins of others
// are more urgent.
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

/// Same contract as every core: `out` is empty, and `now` never goes back.
class Lifelines {
 public:
  static constexpr std::size_t kMost = 64;  // As many as an announcer's sidecars.
  static constexpr Duration kFirstWait = 500ms;
  static constexpr Duration kRetryMin = 1s;
  static constexpr Duration kRetryMost = 5min;

  /// Connect there, and say who we are by the query `lifeline`: on_open or on_end with the same number.
  struct Open {
    std::uint64_t number = 0;
    Endpoint to;
    std::string_view sidecar{};  // Until the next offer or withdrawal.
  };
  using Outbox = InlineVector<Open, kMost>;

  explicit Lifelines(Rng rng) : rng_(rng) {}

  /// This sidecar is there, and takes lifelines. Saying so again changes nothing, but where it has another address.
  void offer(Instant now, std::string_view sidecar, const Endpoint& at);
  /// It has failed or left, and gets no new connection. One that is held must not be closed for that: a sidecar may
  /// still run at its other end, and would take the close for this task's death.
  void withdraw(std::string_view sidecar);

  void on_open(Instant now, std::uint64_t number);
  /// It could not be opened, or the other side has ended it.
  void on_end(Instant now, std::uint64_t number);
  void on_deadline(Instant now, Outbox& out);

  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] std::size_t held() const;
  /// False for the connection to a sidecar that is withdrawn.
  [[nodiscard]] bool is_wanted(std::uint64_t number) const;

 private:
  struct Line {
    NodeName sidecar;
    Endpoint at;
    std::uint64_t number = 0;  // Of the connection that is opening or held; 0 = none.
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
