// Guesses when the requests that held up a drain have ended, while the task serves new ones (last_resort.h).
//
// HAProxy has said how many they are. The kernel shows the connections, but an idle websocket looks like a connection
// that HAProxy keeps for later. So the guess is that the requests have ended when as many of those connections have.
// A wrong guess costs a withdrawal during which requests wait, so each further guess of a drain is more careful:
//
//   first    a connection has ended when it is closed, or its slow request has been answered
//   second   it has ended only when it is closed
//   later    all of the connections must be closed
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "task/in_flight.h"

namespace shoal::task {

class LongRequests final {
 public:
  struct Connection {
    std::uint64_t id = 0;
    Conversation conversation;
  };

  /// `open` are the connections of a task that has been out of rotation for a while. `guess` counts from 1.
  void begin(Instant now, std::span<const Connection> open, std::uint64_t requests, std::uint32_t guess);
  void update(Instant now, std::span<const Connection> open);
  /// Stays false if the kernel has shown no connection at the beginning.
  [[nodiscard]] bool have_ended() const { return have_ended_; }
  /// Returns the longest time for which a request that came after `begin` was seen to wait for its answer.
  [[nodiscard]] Duration slowest_new_request() const { return slowest_; }

 private:
  static constexpr std::size_t kFollowedMax = 64;  // Of more connections, these are a sample.

  std::vector<Connection> followed_;  // Each is stored as it was at the beginning.
  std::size_t idle_ = 0;              // So many of them may carry no request.
  Instant began_{};
  Duration slowest_{};
  bool trusts_answers_ = false;
  bool have_ended_ = false;
};

}  // namespace shoal::task
