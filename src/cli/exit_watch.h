// Decides when the tasks that were told to stop have exited.
//
// A task leaves the cluster while its worker is still stopping, and answers pings for a second after that. So for a
// task on this host the process decides, and one on another host gets that second. A task that a service manager starts
// again under the same name has exited all the same.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "cli/wait_verdict.h"

namespace shoal::cli {

class ExitWatch {
 public:
  static constexpr Duration kExitAfterLeave = 1500ms;

  /// REQUIRES: `names` are sorted.
  explicit ExitWatch(const std::vector<std::string>& names);

  /// Tells the watch whether the process of a task on this host is still there. Other names are ignored.
  void on_process(const std::string& name, bool runs);
  [[nodiscard]] WaitVerdict judge(Instant now, const ClusterLook& look);

 private:
  enum class Process : std::uint8_t { kUnseen, kRuns, kExited };
  struct Task {
    std::string name;
    Process process = Process::kUnseen;
    bool has_begun_leave = false;
    bool is_restarted = false;
    Instant exits_at = kNever;  // This is set once its member has left.
  };

  std::vector<Task> tasks_;
};

}  // namespace shoal::cli
