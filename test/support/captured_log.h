// A CapturedLog keeps the lines of a Log for a test to read.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/log.h"

namespace shoal::test {

struct CapturedLog {
  /// Returns the JSON lines that were written since the last call.
  std::string take() { return std::exchange(text, {}); }

  static void append(void* to, std::string_view line) { static_cast<std::string*>(to)->append(line); }

  std::string text;
  Log log{LogLevel::kInfo, LogFormat::kJson, append, &text, [] { return std::int64_t{0}; }};
};

}  // namespace shoal::test
