// Attachment monitors one port of a server that shoal did not start (task.attach). shoal is not notified when such a
// server starts or exits, so it polls the kernel's list of listening sockets. Each new listener must pass the readiness
// check.
//
//   state       meaning                                                     in rotation
//   Absent      Nothing listens on the port.                                no
//   Checking    A listener exists, but has not passed the check.            no
//   Serving     The listener has passed the check.                          yes
//   Rechecking  A new listener replaced a ready one between two polls.      yes, for kRecheckWithin
//
// Rechecking exists so that shoal does not cause an outage for a server that restarts without downtime.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/containers.h"
#include "base/time.h"

namespace shoal::task {

class Attachment final {
 public:
  /// A longer polling interval would send more requests to a server that has exited. A shorter interval would cost more
  /// CPU time, because each poll queries the kernel.
  static constexpr Duration kLookEvery = 200ms;
  /// A replacement listener that has not passed the readiness check leaves rotation at the first poll after this time.
  /// Polls are 200 ms apart, so that is the second poll, 400 ms after the listener was found.
  static constexpr Duration kRecheckWithin = 300ms;
  /// With SO_REUSEPORT, a server has one listener per process. Tracking a subset is enough, because any listener that
  /// survives between polls shows that the server is the same.
  static constexpr std::size_t kListenersMax = 64;
  using Listeners = InlineVector<std::uint64_t, kListenersMax>;

  /// Tells the caller whether to leave the readiness check as it is, start it or stop it.
  enum class Check : std::uint8_t { kLeave, kStart, kStop };

  /// Handles the result of a poll. `listeners` holds the inodes of the sockets that listen on the port.
  [[nodiscard]] Check on_look(Instant now, const Listeners& listeners);
  /// Records that the most recently started readiness check has passed.
  void on_ready();

  [[nodiscard]] bool listens() const { return state_ != State::kAbsent; }
  [[nodiscard]] bool serves() const { return state_ == State::kServing || state_ == State::kRechecking; }
  /// Returns true if the last poll found this socket.
  [[nodiscard]] bool has_listener(std::uint64_t inode) const {
    return std::find(listeners_.begin(), listeners_.end(), inode) != listeners_.end();
  }

 private:
  enum class State : std::uint8_t { kAbsent, kChecking, kServing, kRechecking };

  State state_ = State::kAbsent;
  Listeners listeners_;  // Holds the result of the last poll.
  Instant recheck_ends_ = kNever;
};

}  // namespace shoal::task
