// Reads an input that is named on the command line and may be a pipe, and passes a copy of it to a child.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "reactor/fd.h"

namespace shoal::reactor {

struct InputFile {
  std::string bytes;
  bool is_stream = false;  // A pipe, socket or device: it cannot be read twice.
};

/// The descriptor that /dev/stdin, /dev/fd/N or /proc/self/fd/N stands for.
[[nodiscard]] std::optional<int> descriptor_named(std::string_view path);

/// Reads to the end, or until there are more than `size_max_bytes`. Blocks on a stream for `wait` in all; with a
/// `wait` of zero a stream is an error and is not opened. The error's message does not name the path.
[[nodiscard]] Result<InputFile> read_input(const std::string& path, std::size_t size_max_bytes, Duration wait);

/// A file in memory that holds `bytes`.
[[nodiscard]] Result<OwnedFd> make_memory_file(std::string_view bytes);
/// All of such a file, whoever has read it before.
[[nodiscard]] Result<std::string> read_memory_file(const OwnedFd& file);

}  // namespace shoal::reactor
