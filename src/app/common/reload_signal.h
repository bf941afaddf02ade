// ReloadSignal reloads HAProxy with SIGUSR2, but first waits until HAProxy's master process can handle the signal. The
// master ignores SIGUSR2 while it loads its configuration, and until shortly after its new worker process responds. If
// the master has already read its files, an ignored signal leaves the latest change unapplied.
#pragma once

#include <sys/types.h>

#include <functional>

#include "reactor/loop.h"

namespace shoal::app {

/// Returns true if `pid` is a HAProxy master that has re-executed itself. This identifies a master even after an
/// upgrade, when its binary differs from that of its workers.
[[nodiscard]] bool is_reexecuted_master(pid_t pid);

class ReloadSignal {
 public:
  ReloadSignal(reactor::Loop& loop, std::function<void(pid_t master)> send);

  /// Calls `send` as soon as the master can handle SIGUSR2, or after `timeout` at the latest. Several pending requests
  /// result in a single call.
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
