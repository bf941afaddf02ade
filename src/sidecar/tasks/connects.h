// Connects to the places of tasks, before a server comes into rotation and before one leaves it. What an answer means
// is for those to say who have asked.
//
//   ask -> the question waits for its turn -> next, begin -> the shell connects -> take, or the time is over
//
// A place is connected to once for all who ask for the same reason before that begins: no answer is older than its
// question. The servers that come and those that leave have half of the connects each, so that neither wait for the
// others' silent places.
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

/// Connect once to `place` and say within `kDeadline` what came of it: Core::on_connect_result with the same id. Close
/// the connection at once; send nothing.
struct Connect {
  static constexpr Duration kDeadline = 1s;
  enum class Before : std::uint8_t { kComing, kLeaving };

  std::uint64_t id = 0;
  Endpoint place;
  Before before = Before::kComing;
  bool needs_reset = false;  // Only a TCP reset is a refusal, not a firewall's rejection by ICMP.
};

/// What a server's endpoint has answered since its task came under suspicion.
struct ProbeHistory {
  static constexpr Duration kSilenceMax = 5min;          // Then it counts as dead.
  static constexpr std::uint32_t kSilencesForDoubt = 3;  // More than lost packets.

  std::uint64_t connect = 0;  // The one under way; 0 = none.
  bool answered = false;      // `result` and `at` hold something.
  ConnectResult result = ConnectResult::kConnected;
  Instant at;
  Instant silent_since = kNever;  // The first of the latest run of time-outs,
  std::uint32_t silences = 0;     // and its length.

  void add(Instant now, ConnectResult latest);
  [[nodiscard]] bool connected() const { return answered && result == ConnectResult::kConnected; }
  [[nodiscard]] bool refused() const { return answered && result == ConnectResult::kRefused; }
};

/// The state of MaintenanceProbes for one server.
struct MaintenanceProbe {
  std::uint64_t connect = 0;  // This is 0 while no connect is under way.
  Instant not_before{};
  bool has_failed = false;  // The last connect has failed.
};

class Connects {
 public:
  static constexpr std::size_t kOpenMax = 128;
  static constexpr Duration kAnswerMargin = 1s;  // A result that is later than this after the deadline: timed out.

  /// Who waits for the answer: before a server comes a row of the registry, before one leaves a row of that HAProxy's
  /// table.
  struct Asker {
    std::uint32_t row = 0;
    std::uint32_t proxy = 0;
    friend bool operator==(const Asker&, const Asker&) = default;
  };
  struct Question {
    Connect connect;
    InlineVector<Asker, 8> askers;
  };

  /// For at most so many places of each kind.
  explicit Connects(std::size_t places_max);

  /// The id of the connect that will tell. Who forgets it takes the question back. 0 = no room: to be asked again
  /// later.
  [[nodiscard]] std::uint64_t ask(Connect::Before before, Asker asker, const Endpoint& place);
  /// Takes the next question whose connect may begin out of the queue; `begin` it, unless nobody waits for it any more.
  [[nodiscard]] std::optional<Question> next();
  void begin(Instant now, const Question& question, FixedVector<Connect>& out);

  /// Whose connect it was; nothing for one that is not open any more.
  [[nodiscard]] std::optional<Question> take(std::uint64_t id);
  /// One that was never answered: it has timed out.
  [[nodiscard]] std::optional<Question> take_overdue(Instant now);
  [[nodiscard]] Instant next_deadline() const { return open_.empty() ? kNever : open_[0].until; }

 private:
  struct Open {
    Question question;
    Instant until;
  };

  Pool<Question> waiting_;
  HashChains by_place_;  // Of those that wait.
  std::array<Ring<std::uint32_t>, 2> queues_;
  FixedVector<Open> open_{kOpenMax};  // In the order in which they began.
  std::uint64_t last_id_ = 0;
};

}  // namespace shoal::sidecar
