// StrangerPacer allows only one push/pull (a full exchange of member lists over TCP) with a stranger at a time. A
// stranger is a node whose ping shows that its member list differs from ours.
//
// A rate limit alone would not be enough. A ping can claim any sender address, and the host there may accept our
// connection and never respond. Each such connection stays open until it times out, so they would pile up and exhaust
// the few outbound connections that we also need for joins and regular push/pulls.
#pragma once

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::gossip {

class StrangerPacer {
 public:
  /// The next exchange waits this long after the last one has ended, so a flood of pings causes at most one exchange
  /// per second.
  static constexpr Duration kPause = 1s;

  /// Returns true if an exchange with `stranger` may begin. The exchange counts as running until `on_join` is called or
  /// `timeout` passes.
  [[nodiscard]] bool try_begin(Instant now, const Endpoint& stranger, Duration timeout) {
    if (now < not_before_) return false;
    current_ = stranger;
    not_before_ = now + timeout + kPause;
    return true;
  }

  /// Call this when any push/pull ends, whether or not it was with a stranger.
  void on_join(Instant now, const Endpoint& to) {
    if (current_.port == 0 || !same_place(current_, to)) return;
    current_ = {};
    not_before_ = now + kPause;
  }

 private:
  Endpoint current_;
  Instant not_before_{};
};

}  // namespace shoal::gossip
