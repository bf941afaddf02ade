// LongRequests guesses when the long-running requests that delayed a drain have ended. It is used while a draining task
// is back in rotation because its backend has no other server (see last_resort.h).
//
// HAProxy has reported the number of these requests, N, but not which connections carry them. The kernel lists the
// connections, but an idle websocket looks like an idle keep-alive connection. So the class tracks the connections that
// were open when the task returned to rotation. A wrong guess takes the task out of rotation and makes new requests
// wait, so later guesses within one drain need more evidence:
//
//   first guess     N of the connections have closed, or have had their slow request answered
//   second guess    N of the connections have closed
//   later guesses   all of the connections have closed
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

  /// Starts a guess. `open` lists the connections that remain after the task has been out of rotation for a while.
  /// `requests` is HAProxy's count of requests in flight, and `guess` is 1 for the first guess of a drain.
  void begin(Instant now, std::span<const Connection> open, std::uint64_t requests, std::uint32_t guess);
  /// Call this after `begin` if the kernel can list the connections, and has listed none. The requests have then ended
  /// since HAProxy's count, or are in HAProxy's queue.
  void on_none_open() { is_without_connections_ = true; }
  void update(Instant now, std::span<const Connection> open);
  /// Without a call of `on_none_open`, this returns false if `begin` was given no connections.
  [[nodiscard]] bool have_ended() const { return have_ended_; }
  /// Returns the longest observed wait for a response, ignoring requests that were already pending at `begin`. A
  /// further call of `begin` does not reset the value.
  [[nodiscard]] Duration slowest_new_request() const { return slowest_; }

 private:
  // At most this many connections are tracked, as a sample of all. The limit bounds the cost of `update`.
  static constexpr std::size_t kFollowedMax = 64;

  std::vector<Connection> followed_;  // Holds the tracked connections, with their statistics from the time of `begin`.
  std::size_t idle_ = 0;              // This many of the tracked connections are assumed to be idle.
  Instant began_{};
  Duration slowest_{};
  bool trusts_answers_ = false;
  bool is_without_connections_ = false;
  bool have_ended_ = false;
};

}  // namespace shoal::task
