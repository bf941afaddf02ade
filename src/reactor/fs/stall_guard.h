// Keeps a remote file system that hangs from freezing the loop.
//
// Once the guard is on, the functions of this folder look at a remote path through a ForkedCall, and wait for it for
// half a second at most. If it takes longer, they fail with kStalled. So does every further call for that file system,
// at once and without a new process, until the late one has returned. A file system that is merely slow may take a
// fifth of the loop's time.
//
// Local paths are read directly. Writing can wait for any disk, so it belongs in a BackgroundJob.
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

/// Turns the guard on for the rest of this process's life. Before that, a start waits for the files that it needs.
void guard_against_stalls();

/// Returns true if guard_against_stalls has been called, and `path` leads onto a remote file system such as NFS.
[[nodiscard]] bool may_stall(const std::string& path);
/// Runs `work` in a forked copy. After kStalled the work may still be carried out. REQUIRES: the guard is on.
[[nodiscard]] Result<std::string> call_guarded(const std::string& path, const ForkedCall::Work& work,
                                               KeptFds kept_fds = kNoFds);
/// For a start, which can do without `path`: gives up after `most`, or somewhat later on a local disk, and kills
/// the work.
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

/// Tells a stalled file from a missing one, for the callers of functions that return no error.
class StallCheck {
 public:
  StallCheck();
  /// Whether a call has failed with kStalled since this object was made.
  [[nodiscard]] bool has_met_one() const;

 private:
  std::uint64_t refusals_before_;
};

/// Collects the late calls that have returned. Returns whether something is still waited for, however briefly.
[[nodiscard]] bool poll_stalls();
/// The paths for which this process has waited for kStallReportedAfter or longer, BackgroundJobs included.
[[nodiscard]] std::vector<std::string> stalled_paths();
inline constexpr Duration kStallReportedAfter = 5s;

}  // namespace shoal::reactor
