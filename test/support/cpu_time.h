// For tests that bound an amount of work: unlike the wall clock, CPU time does not grow on a busy machine.
#pragma once

#include <ctime>

namespace shoal::test {

/// What this process has used so far.
inline double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

}  // namespace shoal::test
