// The one owner of all waits: every child that ends is waited for here, orphans of a PID 1 included, so that no zombie
// stays and no exit status is stolen. Nothing else in the program calls waitpid for a child that is running.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>

#include "reactor/loop.h"
#include "reactor/signals.h"

namespace shoal::reactor {

struct ExitStatus {
  int code = 0;    // Of a child that exited by itself.
  int signal = 0;  // That ended it; 0 when it exited by itself.
  [[nodiscard]] bool by_signal() const { return signal != 0; }
  /// As a shell says it: 128 + n for a signal.
  [[nodiscard]] int shell_code() const { return by_signal() ? 128 + signal : code; }
};

/// A ChildWatch calls back when one child process has exited. The Reaper of the same loop finds it, so the owner of a
/// child needs no link to the owner of the Reaper. Watching allocates nothing.
class ChildWatch {
 public:
  /// The callback may watch another child, or destroy this object.
  using Callback = std::function<void(const ExitStatus& status)>;

  ChildWatch(Loop& loop, Callback callback);
  ~ChildWatch() { cancel(); }
  ChildWatch(const ChildWatch&) = delete;
  ChildWatch& operator=(const ChildWatch&) = delete;

  /// Watches `pid` in place of any earlier child. REQUIRES: the loop has a Reaper, and has not run since the fork.
  void watch(pid_t pid);
  /// Stops watching. The Reaper still waits for the child.
  void cancel();
  /// Returns the watched child, or 0 once it has been reaped. Until then no other process can have this pid.
  [[nodiscard]] pid_t pid() const { return pid_; }

 private:
  friend class Reaper;
  Loop& loop_;
  Callback callback_;
  pid_t pid_ = 0;
  ChildWatch* next_ = nullptr;
};

class Reaper {
 public:
  /// The handler is called for every child that has no ChildWatch, such as an adopted orphan.
  using Handler = std::function<void(pid_t pid, const ExitStatus& status)>;
  /// Called for a child that a signal has stopped without ending it, and with 0 when it goes on.
  using StopHandler = std::function<void(pid_t pid, int signal)>;
  /// To be made before the first child. A process has one Reaper at a time.
  explicit Reaper(Loop& loop, Handler handler = {}, StopHandler on_stopped = {});
  ~Reaper();

  [[nodiscard]] std::uint64_t reaped() const { return reaped_; }

 private:
  void reap();
  void dispatch(pid_t pid, const ExitStatus& status);

  Loop& loop_;
  Handler handler_;
  StopHandler on_stopped_;
  Signals sigchld_;
  Timer sweep_;  // Once at the start, for children that ended before SIGCHLD was ours.
  std::uint64_t reaped_ = 0;
};

}  // namespace shoal::reactor
