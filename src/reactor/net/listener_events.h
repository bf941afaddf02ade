// ListenerEvents reports two changes that affect where a server can be reached: the host gains or loses an address, and
// another process closes its listening socket.
#pragma once

#include <functional>

#include "reactor/handle.h"

namespace shoal::reactor {

class ListenerEvents {
 public:
  /// One call may cover several events. The kernel reports a socket's end a moment before it stops listening.
  ListenerEvents(Loop& loop, std::function<void()> on_addresses, std::function<void()> on_closed);

  /// Returns false if the kernel does not report changes of addresses, as in gVisor.
  [[nodiscard]] bool watch_addresses();
  /// Watches for the last descriptor of this socket to be closed, without keeping the socket open. This does nothing if
  /// inotify is unavailable.
  void watch_close(int listener);

 private:
  std::function<void()> on_addresses_;
  std::function<void()> on_closed_;
  Watch addresses_;
  Watch closes_;
};

}  // namespace shoal::reactor
