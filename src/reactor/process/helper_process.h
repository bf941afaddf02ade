// A forked copy of this process that serves it for a while, and never outlives it by more than its last words.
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

/// The parent's side.
class HelperProcess {
 public:
  HelperProcess() = default;
  /// Tells the helper to end, and waits until it has; after kEndWait it is killed.
  ~HelperProcess();
  HelperProcess(const HelperProcess&) = delete;
  HelperProcess& operator=(const HelperProcess&) = delete;

  /// Runs `body` in the child, with the descriptor for its ParentLink. The child has a session of its own and ignores
  /// the signals that ask for a stop: the parent may still need it after one. REQUIRES: no Loop exists; not started.
  [[nodiscard]] Result<void> start(const std::function<void(OwnedFd)>& body);
  /// The helper's next message; nothing if it has ended or says nothing in time.
  [[nodiscard]] std::optional<std::string> receive(Duration wait);

 private:
  static constexpr Duration kEndWait = 5s;

  pid_t pid_ = 0;
  OwnedFd link_;
};

/// The child's side.
class ParentLink {
 public:
  /// `on_end` is called once: the parent is done, or dead.
  ParentLink(Loop& loop, std::function<void()> on_end);
  [[nodiscard]] Result<void> open(OwnedFd fd);
  /// One message, not empty; cut at 4 kB.
  void send(std::string_view message);

 private:
  std::function<void()> on_end_;
  Watch watch_;
};

}  // namespace shoal::reactor
