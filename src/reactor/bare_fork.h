// Forks a child that shares as little as possible with its parent.
#pragma once

#include <sys/types.h>

#include <array>

namespace shoal::reactor {

/// Works like fork(), but the child blocks all signals, is killed when its parent dies, and closes all descriptors
/// except stdin, stdout, stderr and `kept_fds`. Set unused entries of `kept_fds` to -1.
[[nodiscard]] pid_t fork_bare(std::array<int, 3> kept_fds);

/// Returns a number greater than every open file descriptor. Without /proc, the result is capped at 65536.
[[nodiscard]] int end_of_open_fds();
/// Closes all descriptors from `first` upwards, except `keep`. Pass the result of end_of_open_fds() as `end`. This is
/// safe to call between fork and exec.
void close_all_but(int first, int keep, int end);

}  // namespace shoal::reactor
