// ForkedCall runs a function in a forked child process and collects the bytes that it returns. This lets the caller
// stop waiting for a file system that hangs, although file system calls have no timeout.
#pragma once

#include <sys/types.h>

#include <array>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "reactor/fd.h"

namespace shoal::reactor {

/// Lists the descriptors that the child keeps open besides stdin, stdout and stderr. Unused entries are -1.
using KeptFds = std::array<int, 2>;
inline constexpr KeptFds kNoFds = {-1, -1};

class ForkedCall {
 public:
  using Work = std::function<Result<std::string>()>;

  /// Starts `work` in a child, where its changes to memory are invisible to the caller. Do not rely on that isolation,
  /// because `work` runs synchronously in this process if forking fails. `path` names the file being accessed, for use
  /// in messages.
  ForkedCall(std::string path, const Work& work, KeptFds kept_fds);
  /// Kills the child if it is still running. This does not wait for the exit, because the child may be stuck in the
  /// kernel.
  ~ForkedCall();
  ForkedCall(const ForkedCall&) = delete;
  ForkedCall& operator=(const ForkedCall&) = delete;

  /// Blocks until the result is ready or the given time has passed. Returns true if the result is ready.
  [[nodiscard]] bool wait(Duration most);
  /// REQUIRES: `wait` has returned true.
  [[nodiscard]] Result<std::string> take_result();
  /// Returns a descriptor that becomes readable when wait() can make progress, or -1 once the result is ready.
  [[nodiscard]] int fd() const { return report_.get(); }
  /// Returns true if the child is running or waiting for a CPU, rather than blocked on I/O.
  [[nodiscard]] bool is_runnable() const;
  [[nodiscard]] Duration age() const;
  [[nodiscard]] const std::string& path() const { return path_; }

  /// Returns all of this process's unfinished calls.
  [[nodiscard]] static const std::vector<const ForkedCall*>& pending();
  /// Returns true when called from within the `work` function of a ForkedCall.
  [[nodiscard]] static bool is_inside();

 private:
  void read_report();

  const std::string path_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  pid_t pid_ = 0;
  OwnedFd report_;
  std::string bytes_;
};

}  // namespace shoal::reactor
