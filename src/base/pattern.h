// Patterns in which `*` stands for any characters, none too.
#pragma once

#include <string_view>

namespace shoal {

[[nodiscard]] inline bool fits_pattern(std::string_view pattern, std::string_view text) {
  constexpr std::size_t kNoStar = std::string_view::npos;
  std::size_t star = kNoStar;  // The last one passed, which is stretched when the rest does not fit.
  std::size_t stretched_to = 0;
  std::size_t at = 0;
  for (std::size_t i = 0; i < text.size();) {
    if (at < pattern.size() && pattern[at] == '*') {
      star = at++;
      stretched_to = i;
    } else if (at < pattern.size() && pattern[at] == text[i]) {
      ++at;
      ++i;
    } else if (star != kNoStar) {
      at = star + 1;
      i = ++stretched_to;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', at) == std::string_view::npos;
}

}  // namespace shoal
