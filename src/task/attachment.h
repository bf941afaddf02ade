// Follows one port of a server that shoal has not started (task.attach). Nothing tells of that server's end or start,
// so the kernel's list of listening sockets is read again and again. Each new listener has to pass the ready check.
//
//   state       means                                          in rotation
//   Absent      nobody listens                                 no
//   Checking    somebody does, and is not ready yet            no
//   Serving     it is ready                                    yes
//   Rechecking  a new listener has replaced the ready one      yes, for kRecheckWithin: a server that hands its port
//               between two looks                              over without a gap must not get one from shoal
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/containers.h"
#include "base/time.h"

namespace shoal::task {

class Attachment final {
 public:
  static constexpr Duration kLookEvery = 200ms;
  static constexpr Duration kRecheckWithin = 300ms;
  /// With SO_REUSEPORT a server has one for each of its processes. Any that stays shows that it is the same server.
  static constexpr std::size_t kListenersMax = 64;
  using Listeners = InlineVector<std::uint64_t, kListenersMax>;

  /// What to do with the ready check.
  enum class Check : std::uint8_t { kLeave, kStart, kStop };

  /// `listeners`: the sockets that listen now, by their inodes.
  [[nodiscard]] Check on_look(Instant now, const Listeners& listeners);
  /// The check that was started last has passed.
  void on_ready();

  [[nodiscard]] bool listens() const { return state_ != State::kAbsent; }
  [[nodiscard]] bool serves() const { return state_ == State::kServing || state_ == State::kRechecking; }
  /// At the last look.
  [[nodiscard]] bool has_listener(std::uint64_t inode) const {
    return std::find(listeners_.begin(), listeners_.end(), inode) != listeners_.end();
  }

 private:
  enum class State : std::uint8_t { kAbsent, kChecking, kServing, kRechecking };

  State state_ = State::kAbsent;
  Listeners listeners_;  // Of the last look.
  Instant recheck_ends_ = kNever;
};

}  // namespace shoal::task
