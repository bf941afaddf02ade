// Lets a test case skip itself at run time with `return skip_test("reason");`.
#pragma once

#include <doctest/doctest.h>

#include <cstdio>
#include <string>

namespace shoal {

/// Prints a line that makes test/setup/count.py count the current test case as skipped. doctest itself cannot skip a
/// test that has already started.
inline void skip_test(const std::string& reason) {
  std::printf("SKIP\t%s\t%s\n", doctest::getContextOptions()->currentTest->m_name, reason.c_str());
}

}  // namespace shoal
