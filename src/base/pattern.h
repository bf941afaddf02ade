// Matches text against patterns in which `*` stands for zero or more characters.
#pragma once

#include <string_view>

namespace shoal {

[[nodiscard]] inline bool fits_pattern(std::string_view pattern, std::string_view text) {
  constexpr std::size_t kNoStar = std::string_view::npos;
  // This is the position of the latest `*`. After a mismatch, we backtrack and let that `*` match one more character.
  std::size_t star = kNoStar;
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
