// Keeps a reader of stdout or stderr that has stopped from stopping those who write there.
#pragma once

#include "reactor/fd.h"

namespace shoal::reactor {

/// Opens the pipe or terminal behind `fd` once more, with O_NONBLOCK, which others who write to `fd` then do not share.
/// The result is not open if `fd` is something else, or belongs to another user.
[[nodiscard]] OwnedFd reopen_without_waiting(int fd);

/// From now on a write to descriptor `fd` fails where it would wait for the reader. It is meant for a child between
/// fork and exec. A socket cannot be opened again, so its other writers see the same.
void stop_waiting_for_reader(int fd);

/// Whether `fd` has no room for a line now.
[[nodiscard]] bool is_output_full(int fd);

}  // namespace shoal::reactor
