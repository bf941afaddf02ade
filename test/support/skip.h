// For a test case that finds that it cannot run here: `return skip_test("why");`.
#pragma once

#include <doctest/doctest.h>

#include <cstdio>
#include <string>

namespace shoal {

/// doctest has no such result. test/count.py reads this line, and counts the case as skipped.
inline void skip_test(const std::string& reason) {
  std::printf("SKIP\t%s\t%s\n", doctest::getContextOptions()->currentTest->m_name, reason.c_str());
}

}  // namespace shoal
