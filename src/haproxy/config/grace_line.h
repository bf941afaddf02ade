// Recognizes HAProxy's global keyword `grace`. With it, a process that counts as `stopping` still accepts connections,
// so it receives the requests that it hands over to its successor, and hands them over again without end.
#pragma once

#include <string_view>

#include "base/words.h"

namespace shoal::haproxy {

/// Returns true if one of the lines sets `grace`.
[[nodiscard]] inline bool has_grace_line(std::string_view lines) {
  while (!lines.empty()) {
    std::string_view line = take_until(lines, '\n');
    if (take_word(line, " \t\"'") == "grace") return true;
  }
  return false;
}

}  // namespace shoal::haproxy
