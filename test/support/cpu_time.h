// Measures CPU time, for tests that limit how much work some code does. Unlike wall-clock time, CPU time is not
// inflated by other processes on a busy machine.
#pragma once

#include <ctime>

namespace shoal::test {

/// Returns the CPU time that this process has used so far.
inline double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

}  // namespace shoal::test
