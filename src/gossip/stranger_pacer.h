// Allows one push/pull at a time with strangers, which are nodes whose ping shows that they know other members than we
// do.
//
// A ping can name any address, and whoever is there may accept the connection and stay silent. One exchange a second
// would then occupy every stream that joins and our own push/pulls need.
#pragma once

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::gossip {

class StrangerPacer {
 public:
  /// The next exchange waits this long after the last one has ended.
  static constexpr Duration kPause = 1s;

  /// Returns true if an exchange with `stranger` may begin. It counts as running until on_join, or for `timeout`.
  [[nodiscard]] bool try_begin(Instant now, const Endpoint& stranger, Duration timeout) {
    if (now < not_before_) return false;
    current_ = stranger;
    not_before_ = now + timeout + kPause;
    return true;
  }

  /// Notes the end of a push/pull with any node.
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
