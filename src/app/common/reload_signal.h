// SIGUSR2 to HAProxy's master, sent when the master handles it. From the start of a load until a moment after the new
// worker answers, the master ignores that signal, and it may have read its files already.
#pragma once

#include <sys/types.h>

#include <functional>

#include "reactor/loop.h"

namespace shoal::app {

/// It is a master that has executed itself again, perhaps as an upgraded program, which its workers do not run.
[[nodiscard]] bool is_reexecuted_master(pid_t pid);

class ReloadSignal {
 public:
  /// `send` sends the signal.
  ReloadSignal(reactor::Loop& loop, std::function<void(pid_t master)> send);

  /// Calls `send` now or later, and after `timeout` in any case. Requests that wait become one.
  void request(pid_t master, Duration timeout);
  void cancel() { timer_.stop(); }

 private:
  void poll();

  reactor::Loop& loop_;
  std::function<void(pid_t)> send_;
  reactor::Timer timer_;
  pid_t master_ = 0;
  Instant deadline_{};
};

}  // namespace shoal::app
