// ExitWatch decides when `shoal task` processes that were told to stop have exited.
//
// Leaving the cluster does not mean that a task has exited: it leaves while its worker (the user's server process) is
// still stopping, and answers gossip pings for another second. For a task on this host, the watch therefore waits for
// the process to end. A task on another host is assumed to exit kExitAfterLeave after leaving. A task also counts as
// exited if a service manager has restarted it under the same name.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "cli/wait/wait_verdict.h"

namespace shoal::cli {

class ExitWatch {
 public:
  /// A task keeps running for 1 s after it has left the cluster, to answer pings. This adds a margin to that time.
  static constexpr Duration kExitAfterLeave = 1500ms;

  /// REQUIRES: `names` are sorted.
  explicit ExitWatch(const std::vector<std::string>& names);

  /// Reports whether the process of a task on this host is still running. Names that are not being watched are ignored.
  void on_process(const std::string& name, bool runs);
  [[nodiscard]] WaitVerdict judge(Instant now, const ClusterSnapshot& snapshot);

 private:
  enum class Process : std::uint8_t { kUnseen, kRuns, kExited };
  struct Task {
    std::string name;
    Process process = Process::kUnseen;
    bool has_begun_leave = false;
    bool is_restarted = false;
    Instant exits_at = kNever;  // This is the assumed exit time. It is set when the task leaves the cluster or fails.
  };

  std::vector<Task> tasks_;
};

}  // namespace shoal::cli
