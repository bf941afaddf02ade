// Keeps a reader of stdout or stderr that has stopped from stopping those who write there, and reads back what was
// written if they lead to a file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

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

/// Returns the size of the regular file behind `fd`, or -1 if it is something else or on a remote file system.
[[nodiscard]] std::int64_t output_file_size(int fd);

/// Returns the last `bytes_max` bytes of what that file has gained since it had `size_before` bytes. The result is
/// empty if this process may not read the file.
[[nodiscard]] std::string read_output_since(int fd, std::int64_t size_before, std::size_t bytes_max);

/// Returns true if systemd has connected `fd` to its journal.
[[nodiscard]] bool is_journal(int fd);

}  // namespace shoal::reactor
