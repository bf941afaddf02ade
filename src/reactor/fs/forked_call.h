// A function that runs in a forked copy of this process, and the bytes that it returns. No system call on a file has a
// timeout, so this is the only way to stop waiting for a file system that hangs.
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

/// The descriptors from 3 on that the copy keeps; -1 stands for none.
using KeptFds = std::array<int, 2>;
inline constexpr KeptFds kNoFds = {-1, -1};

class ForkedCall {
 public:
  using Work = std::function<Result<std::string>()>;

  /// `work` sees the memory as it is now. It must not count on changing memory, nor on not changing it: where no
  /// process can be started it is done here and now. `path` is what people are told that it waits for.
  ForkedCall(std::string path, const Work& work, KeptFds kept_fds);
  /// Kills a copy that is still at work, and does not wait for it: the kernel may not let it die yet.
  ~ForkedCall();
  ForkedCall(const ForkedCall&) = delete;
  ForkedCall& operator=(const ForkedCall&) = delete;

  /// Blocks for at most `most`. Returns whether the result is there.
  [[nodiscard]] bool wait(Duration most);
  /// REQUIRES: `wait` has returned true.
  [[nodiscard]] Result<std::string> take_result();
  /// This descriptor becomes readable when `wait` has something to do. It is -1 once the result is there.
  [[nodiscard]] int fd() const { return report_.get(); }
  /// Whether the copy waits for a processor, and so not for a file.
  [[nodiscard]] bool is_runnable() const;
  [[nodiscard]] Duration age() const;
  [[nodiscard]] const std::string& path() const { return path_; }

  /// All calls of this process whose result is not there yet.
  [[nodiscard]] static const std::vector<const ForkedCall*>& pending();
  /// Whether the caller is itself the work of a call.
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
