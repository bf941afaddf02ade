// A server that goes into the background leaves the process that was started, which then ends with 0.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace shoal::reactor {

struct LeftBehind {
  pid_t pid = 0;
  std::string name;  // As ps shows it.
};

/// What runs on after `leader`, a child of ours that has ended: of its process group, or away from it and started with
/// the listener that was passed to `leader`. `any`: whatever else has become our child counts too, for a leader beside
/// which there is no other. Needs orphans to become ours (become_subreaper), and /proc.
[[nodiscard]] std::vector<LeftBehind> left_behind_by(pid_t leader, bool any);

}  // namespace shoal::reactor
