// Reads an input file named on the command line, which may be a pipe. Also creates in-memory files, through which the
// content can be passed to a child process.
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
  bool is_stream = false;  // This is true for a pipe, socket or device, which cannot be read twice.
};

/// Returns the descriptor that /dev/stdin, /dev/fd/N or /proc/self/fd/N refers to, or nullopt for any other path.
[[nodiscard]] std::optional<int> descriptor_named(std::string_view path);

/// Reads until EOF, or until more than `size_max_bytes` have been read. `wait` is the total timeout for reading a
/// stream. If `wait` is zero, a stream is rejected without being opened. Error messages do not include the path.
[[nodiscard]] Result<InputFile> read_input(const std::string& path, std::size_t size_max_bytes, Duration wait);

/// Creates an in-memory file (memfd) that contains `bytes`.
[[nodiscard]] Result<OwnedFd> make_memory_file(std::string_view bytes);
/// Returns the whole content of an in-memory file, regardless of its current offset.
[[nodiscard]] Result<std::string> read_memory_file(const OwnedFd& file);

}  // namespace shoal::reactor
