// Lets a draining task serve on while nobody else can. Without this, one websocket would leave a backend empty for the
// whole drain, although its worker is well. This is the stop of a backend's only task, with the default budget:
//
//   0 s       The task withdraws, and new requests wait in HAProxy. Most drains end here.
//   1 s       A request is still in flight, and a sidecar says that the backend has no other server. The task says
//             `ready`, and once it is in rotation `unready`. The removal floor then keeps it until another task serves.
//   ...       If another task serves, or the long requests seem to have ended, the task withdraws again.
//   19.75 s   The task departs for good, so that short requests are done when the worker is told to stop.
//
// Sidecars never take a task back that has departed for good. That is why such a stop begins with a withdrawal.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"

namespace shoal::task {

class LastResort final {
 public:
  /// What the task has to tell the sidecars and etcd.
  enum class Statement : std::uint8_t { kReady, kUnready, kWithdraw, kDepart };
  struct Facts {
    bool is_last_server = false;  // Some backend of the task has no other server.
    bool has_requests = false;    // The drain is waiting for requests in flight.
    bool has_sidecars = false;    // Gossip knows a live sidecar.
    bool is_accepted = false;     // All such sidecars have put the last statement into force.
    bool uses_etcd = false;
    bool long_requests_ended = false;  // See LongRequests.
    Duration slowest_request{};        // This is the longest wait of a request that came after the return.
  };

  /// The task has just withdrawn, for a drain that is cut short at `ends_at`.
  void begin(Instant now, Instant ends_at, bool is_stop);
  /// The drain is over. Returns what has to be said so that the task is out of rotation.
  [[nodiscard]] std::optional<Statement> end();
  /// Call this several times a second while is_active().
  [[nodiscard]] std::optional<Statement> poll(Instant now, const Facts& facts);

  [[nodiscard]] bool is_active() const { return stage_ != Stage::kOff; }
  [[nodiscard]] bool serves() const { return stage_ == Stage::kReturning || stage_ == Stage::kHeld; }
  /// Returns how often the task has returned to rotation in this drain.
  [[nodiscard]] std::uint32_t returns() const { return returns_; }

 private:
  enum class Stage : std::uint8_t { kOff, kWithdrawn, kReturning, kHeld };

  [[nodiscard]] std::optional<Statement> poll_withdrawn(Instant now, const Facts& facts);
  Statement enter(Instant now, Stage stage, Statement statement);

  Stage stage_ = Stage::kOff;
  Instant since_{};
  Instant last_moment_{};
  bool is_stop_ = false;
  std::uint32_t returns_ = 0;
};

}  // namespace shoal::task
