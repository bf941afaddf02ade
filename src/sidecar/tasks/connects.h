// Connects queues the test connections (probes) that the sidecar makes to a task's address before a server enters
// rotation (kComing) or leaves it (kLeaving). The callers interpret the results. A sidecar runs beside HAProxy, and a
// task runs one of the user's servers.
//
//   1. `ask` queues a probe.
//   2. `next` dequeues the probe, and `begin` passes it to the I/O layer, which connects.
//   3. `take` ends the probe when its result arrives, or `take_overdue` ends it after a timeout.
//
// Requests of the same kind for the same address share one probe, but only if that probe has not begun. So a result is
// never older than the request for it. Each kind may use half of the concurrent connections, so that unresponsive
// addresses of one kind cannot delay the other kind.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/containers.h"
#include "base/endpoint.h"
#include "base/hash_chains.h"
#include "base/time.h"

namespace shoal::sidecar {

enum class ConnectResult : std::uint8_t { kConnected, kRefused, kTimedOut, kUnreachable };

/// Instructs the I/O layer to connect once to `place` and to close the connection without sending data. The I/O layer
/// must pass the result and `id` to Core::on_connect_result within `kDeadline`.
struct Connect {
  // A probe times out after this long. Linux retransmits a SYN only after 1 s, so a single lost packet causes a
  // timeout. That is accepted, because a longer deadline would let unresponsive addresses delay other probes.
  static constexpr Duration kDeadline = 1s;
  enum class Before : std::uint8_t { kComing, kLeaving };

  std::uint64_t id = 0;
  Endpoint place;
  Before before = Before::kComing;
  bool needs_reset = false;  // If true, only a TCP reset counts as a refusal, and a firewall's ICMP rejection does not.
};

/// Holds the results of probing a server's address since its task was first suspected of having failed. A "silence" is
/// a probe that timed out or found the address unreachable.
struct ProbeHistory {
  // An address that stays silent for this long counts as dead. With a much shorter limit, a brief network partition
  // would remove healthy servers.
  static constexpr Duration kSilenceMax = 5min;
  // After this many consecutive silences, another host may have taken the address, so the task must prove that it is
  // still there. Fewer silences could be mere packet loss.
  static constexpr std::uint32_t kSilencesForDoubt = 3;

  std::uint64_t connect = 0;  // This is the id of the pending probe, or 0 if there is none.
  bool answered = false;      // True if `result` and `at` are valid.
  ConnectResult result = ConnectResult::kConnected;
  Instant at;
  Instant silent_since = kNever;  // The current run of silences began at this time.
  std::uint32_t silences = 0;     // Counts consecutive silences.

  void add(Instant now, ConnectResult latest);
  [[nodiscard]] bool connected() const { return answered && result == ConnectResult::kConnected; }
  [[nodiscard]] bool refused() const { return answered && result == ConnectResult::kRefused; }
};

/// Tracks the probes of a server in maintenance, where HAProxy runs no health checks (see MaintenanceProbes).
struct MaintenanceProbe {
  std::uint64_t connect = 0;  // This is the id of the pending probe, or 0 if there is none.
  Instant not_before{};
  bool has_failed = false;  // True if the last probe failed.
};

class Connects {
 public:
  /// Limits the number of concurrent probes, each of which needs a file descriptor.
  static constexpr std::size_t kOpenMax = 128;
  // The I/O layer gets this much time beyond Connect::kDeadline to report a result, so that a busy event loop does not
  // turn a successful probe into a timeout.
  static constexpr Duration kAnswerMargin = 1s;

  /// Identifies who waits for a probe's result. For kComing, `row` is the index of a task's record in the registry. For
  /// kLeaving, `row` is an index in the server table of the HAProxy with the number `proxy`.
  struct Asker {
    std::uint32_t row = 0;
    std::uint32_t proxy = 0;
    friend bool operator==(const Asker&, const Asker&) = default;
  };
  struct Question {
    Connect connect;
    InlineVector<Asker, 8> askers;
  };

  /// `places_max` limits the number of queued probes of each kind.
  explicit Connects(std::size_t places_max);

  /// Requests a probe of `place` and returns the probe's id. To cancel the request, the caller simply discards the id.
  /// Returns 0 if there is no room, in which case the caller should retry later.
  [[nodiscard]] std::uint64_t ask(Connect::Before before, Asker asker, const Endpoint& place);
  /// Dequeues the next probe that may start. The caller passes it to `begin`, unless all its askers have cancelled.
  [[nodiscard]] std::optional<Question> next();
  void begin(Instant now, const Question& question, FixedVector<Connect>& out);

  /// Removes and returns the running probe with this id. Returns nullopt if the probe has already ended.
  [[nodiscard]] std::optional<Question> take(std::uint64_t id);
  /// Removes and returns a probe whose result has not arrived in time, if there is such a probe.
  [[nodiscard]] std::optional<Question> take_overdue(Instant now);
  [[nodiscard]] Instant next_deadline() const { return open_.empty() ? kNever : open_[0].until; }

 private:
  struct Open {
    Question question;
    Instant until;
  };

  Pool<Question> waiting_;
  HashChains by_place_;  // Indexes `waiting_` by address.
  std::array<Ring<std::uint32_t>, 2> queues_;
  FixedVector<Open> open_{kOpenMax};  // Holds the running probes, oldest first.
  std::uint64_t last_id_ = 0;
};

}  // namespace shoal::sidecar
