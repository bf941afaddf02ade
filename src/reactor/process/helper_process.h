// Runs a function in a forked helper process that can send messages to its parent. When the parent finishes or dies,
// the helper is notified so that it can clean up and exit.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "reactor/fd.h"
#include "reactor/handle.h"

namespace shoal::reactor {

/// The parent uses HelperProcess to start the helper and receive its messages.
class HelperProcess {
 public:
  HelperProcess() = default;
  /// Asks the helper to exit and waits for it. Kills the helper if it has not exited after kEndWait.
  ~HelperProcess();
  HelperProcess(const HelperProcess&) = delete;
  HelperProcess& operator=(const HelperProcess&) = delete;

  /// Forks and runs `body` in the child, passing it the descriptor for ParentLink::open(). The child gets its own
  /// session and ignores SIGINT, SIGTERM and SIGHUP, because the parent may still need it while shutting down.
  /// REQUIRES: no Loop exists, and start() has not been called before.
  [[nodiscard]] Result<void> start(const std::function<void(OwnedFd)>& body);
  /// Returns the helper's next message, or nullopt if the helper has exited or the wait times out.
  [[nodiscard]] std::optional<std::string> receive(Duration wait);

 private:
  /// The helper may stay silent for this long while it ends. A much shorter wait could interrupt its cleanup, and a
  /// longer one delays our exit if it hangs.
  static constexpr Duration kEndWait = 5s;

  pid_t pid_ = 0;
  OwnedFd link_;
};

/// The helper uses ParentLink to communicate with its parent.
class ParentLink {
 public:
  /// `on_end` is called once, when the parent destroys its HelperProcess or dies.
  ParentLink(Loop& loop, std::function<void()> on_end);
  [[nodiscard]] Result<void> open(OwnedFd fd);
  /// Sends one message, which must not be empty. Messages are truncated to 4 KiB.
  void send(std::string_view message);

 private:
  std::function<void()> on_end_;
  Watch watch_;
};

}  // namespace shoal::reactor
