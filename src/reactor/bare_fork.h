// A fork whose child shares as little as possible with its parent.
#pragma once

#include <sys/types.h>

#include <array>

namespace shoal::reactor {

/// The child has no descriptor from 3 on but `kept_fds` (-1: none), takes no signal, and dies with its parent. Returns
/// as fork does.
[[nodiscard]] pid_t fork_bare(std::array<int, 3> kept_fds);

/// Returns a number above every descriptor that is open.
[[nodiscard]] int end_of_open_fds();
/// Closes the descriptors from `first` on, except `keep`. All are below `end`. It is safe between fork and exec.
void close_all_but(int first, int keep, int end);

}  // namespace shoal::reactor
