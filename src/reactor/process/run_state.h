// Whether a process can run, as /proc and the cgroup file system show it.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace shoal::reactor {

enum class RunState : std::uint8_t {
  kGone,  // Also a zombie, and whatever /proc does not show.
  kRuns,
  kStopped,  // By a signal or a debugger.
};
[[nodiscard]] RunState run_state(pid_t pid);

/// Whether the freezer of cgroup v1 or v2 holds a process. `cgroups`: its /proc/PID/cgroup.
[[nodiscard]] bool is_frozen(std::string_view cgroups, const std::string& root = "/sys/fs/cgroup");

}  // namespace shoal::reactor
