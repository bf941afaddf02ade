// Raises this process's limit on open file descriptors. Many systems keep the soft limit at 1024 only for the sake of
// programs that use select(), so it is safe for us to go up to the hard limit.
#pragma once

#include <cstddef>

namespace shoal::reactor {

/// Raises the soft limit to the hard limit, and returns the resulting limit.
std::size_t raise_descriptor_limit();
/// Undoes raise_descriptor_limit(). Call this in a child before exec. It is async-signal-safe.
void restore_descriptor_limit();
/// Returns the hard limit, or 0 if it cannot be read.
[[nodiscard]] std::size_t hard_descriptor_limit();

}  // namespace shoal::reactor
