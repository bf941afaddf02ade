// Prevents a hung remote file system from freezing the event loop.
//
// After guard_against_stalls(), the functions in reactor/fs access remote paths from a forked child. The loop waits
// while the child is blocked, but for at most half a second, and then the call fails with kStalled. Until that child
// finishes, further calls for the same file system fail immediately. On a file system that is merely slow, calls also
// fail once they block the loop for more than about a fifth of the time.
//
// Local paths are read directly. Writes can block even on a local disk, so they belong in a BackgroundJob.
#pragma once

#include <cerrno>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/packed.h"
#include "reactor/fs/forked_call.h"

namespace shoal::reactor {

inline constexpr int kStalled = ETIME;
[[nodiscard]] Error stall_error(const std::string& path);

/// Enables the guard permanently. Until this is called, file access has no timeout, so that startup can wait for the
/// files it needs.
void guard_against_stalls();

/// Returns true if the guard is enabled and `path` is on a remote file system such as NFS.
[[nodiscard]] bool may_stall(const std::string& path);
/// Runs `work` in a forked child. The work may still complete after this has returned kStalled.
/// REQUIRES: the guard is enabled.
[[nodiscard]] Result<std::string> call_guarded(const std::string& path, const ForkedCall::Work& work,
                                               KeptFds kept_fds = kNoFds);
/// Runs `work` in a forked child during startup, for a file that is not essential. On timeout, kills the child and
/// returns kStalled. The timeout is `most` for a remote path, and 10 s for a local one. A shorter timeout risks
/// starting without a file that is merely slow, and a longer one delays startup when a mount hangs.
[[nodiscard]] Result<std::string> call_at_start(const std::string& path, const ForkedCall::Work& work,
                                                KeptFds kept_fds = kNoFds, Duration most = 3s);

/// Returns the result of `work`, or `if_stalled` if the file system of `path` hangs. Only a remote path needs a fork.
template <typename T, typename F>
[[nodiscard]] T guarded_value(const std::string& path, const T& if_stalled, const F& work, int kept_fd = -1) {
  if (!may_stall(path)) return work();
  const auto pack = [&work] {
    Packer value;
    value.put_value<T>(work());
    return value.take();
  };
  const Result<std::string> packed = call_guarded(path, pack, {kept_fd, -1});
  return packed.ok() ? Unpacker(packed.value()).take_value<T>() : if_stalled;
}

/// Lets a caller distinguish a stalled file system from a missing file, after using a function that returns no error
/// code.
class StallCheck {
 public:
  StallCheck();
  /// Returns true if a guarded call has failed with kStalled since this object was created.
  [[nodiscard]] bool has_met_one() const;

 private:
  std::uint64_t refusals_before_;
};

/// Cleans up timed-out calls that have since finished. Returns true if any forked call is still running, or a call has
/// recently failed with kStalled.
[[nodiscard]] bool poll_stalls();
/// Returns the paths that have been stalled for at least kStallReportedAfter, including those of BackgroundJobs.
[[nodiscard]] std::vector<std::string> stalled_paths();
/// This is ten times the timeout of a single call, so that a brief stall does not cause a warning.
inline constexpr Duration kStallReportedAfter = 5s;

}  // namespace shoal::reactor
