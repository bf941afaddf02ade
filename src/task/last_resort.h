// LastResort lets a draining task keep serving while its backend has no other server. Without it, one open websocket
// would prolong the drain to its time limit, and the backend would be empty all that time although the worker is
// healthy. A task runs the user's server (the worker), and a sidecar runs beside HAProxy.
//
// A task can leave rotation by "withdrawing", which is reversible, or by "departing", which is final. This is how a
// backend's only task stops, with the default drain time of 20 s:
//
//   0 s       The task withdraws, so that it can still return. New requests wait in HAProxy. Most drains end here.
//   1 s       A request is still in flight, and a sidecar reports that the backend has no other server. The task
//             announces `ready` to return to rotation. It then announces `unready`, so that it serves no longer than
//             needed: sidecars take an unready server out only once another task can serve (haproxy.removal_floor).
//   ...       If another task serves, or the long requests seem to have ended, the task withdraws again.
//   19.75 s   The task departs, so that short requests finish before the worker gets its stop signal.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"

namespace shoal::task {

class LastResort final {
 public:
  /// A Statement is a state that the task must announce to the sidecars and in etcd.
  enum class Statement : std::uint8_t { kReady, kUnready, kWithdraw, kDepart };
  struct Facts {
    bool is_last_server = false;  // True if some backend of the task has no other server.
    bool has_requests = false;    // True if the drain is waiting for requests in flight.
    bool has_sidecars = false;    // True if the gossip cluster has a live sidecar.
    bool is_accepted = false;     // True if all live sidecars have applied the task's last Statement.
    bool uses_etcd = false;
    // True if the requests that delayed the drain seem to have ended (see LongRequests).
    bool long_requests_ended = false;
    Duration slowest_request{};  // This is the longest response time seen since the task returned to rotation.
  };

  /// Call this when the task has just withdrawn. `ends_at` is the deadline of the drain.
  void begin(Instant now, Instant ends_at, bool is_stop);
  /// Ends the drain. Returns the Statement, if any, that the task must still announce in order to leave rotation.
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
