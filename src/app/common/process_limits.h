// Reports that the system's limit on memory or file descriptors is too low, and how to raise it.
#pragma once

#include <cstddef>

namespace shoal::app {

inline constexpr int kExitSystemLimit = 71;  // This is EX_OSERR in sysexits.h.

/// This covers the descriptors that a task or sidecar keeps open, plus a few connections.
inline constexpr std::size_t kDescriptorsToRun = 32;
/// This is enough for a command that only queries a running shoal.
inline constexpr std::size_t kDescriptorsToAsk = 16;

/// Raises the soft limit on open files to the hard limit. If the limit is still below `needed`, prints an error and
/// returns false.
[[nodiscard]] bool ensure_descriptors(std::size_t needed);

/// Prints an error and exits without allocating memory. Install it with std::set_new_handler.
[[noreturn]] void exit_out_of_memory();

}  // namespace shoal::app
