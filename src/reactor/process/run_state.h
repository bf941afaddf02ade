// Detects whether a process is stopped or frozen, using /proc and the cgroup file system.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace shoal::reactor {

enum class RunState : std::uint8_t {
  kGone,  // This includes zombies, and processes that are not visible in /proc.
  kRuns,
  kStopped,  // A signal or a debugger has stopped the process.
};
[[nodiscard]] RunState run_state(pid_t pid);

/// Returns true if a process is frozen by cgroup v1 or v2. `cgroups` is the content of its /proc/PID/cgroup.
[[nodiscard]] bool is_frozen(std::string_view cgroups, const std::string& root = "/sys/fs/cgroup");

}  // namespace shoal::reactor
