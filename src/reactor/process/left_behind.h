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

/// Returns the processes left running by `leader`, a child of ours that has exited. The caller must have called
/// become_subreaper(), so that these orphans become our children. We recognise them because they are in the leader's
/// process group, or have inherited its LISTEN_PID environment variable, which holds its pid if we passed it sockets.
/// If `any` is true, all our running children are returned, which is correct only if we started no child besides
/// `leader`.
[[nodiscard]] std::vector<LeftBehind> left_behind_by(pid_t leader, bool any);

}  // namespace shoal::reactor
