// Detects a server that has daemonised. In that case the process that we started exits with status 0, while its
// descendants keep running.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace shoal::reactor {

struct LeftBehind {
  pid_t pid = 0;
  std::string name;  // This is the process name that ps shows.
};

/// Returns the processes left running by `leader`, a child of ours that has exited. These are our children that are in
/// its process group or have inherited its LISTEN_PID variable. If `any` is true, all our children count, which is
/// correct only if `leader` was our only child. This needs /proc, and become_subreaper() so that we adopt orphans.
[[nodiscard]] std::vector<LeftBehind> left_behind_by(pid_t leader, bool any);

}  // namespace shoal::reactor
