// Prevents writes to stdout or stderr from blocking when the reader at the other end has stalled.
#pragma once

#include "reactor/fd.h"

namespace shoal::reactor {

/// Reopens the pipe or terminal `fd` with O_NONBLOCK. Unlike setting the flag on `fd`, this does not affect other
/// writers. Returns a closed OwnedFd on failure, as when `fd` is another kind of file or belongs to another user.
[[nodiscard]] OwnedFd reopen_without_waiting(int fd);

/// Makes writes to `fd` fail instead of blocking. This is meant for a forked child. If possible, `fd` is reopened so
/// that other writers are not affected. Otherwise a socket or pipe becomes non-blocking for every process that shares
/// it, and a terminal is left unchanged.
void stop_waiting_for_reader(int fd);

/// Returns true if a write to `fd` would currently block.
[[nodiscard]] bool is_output_full(int fd);

}  // namespace shoal::reactor
