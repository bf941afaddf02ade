// Splits tokens off the front of a string_view without copying.
#pragma once

#include <algorithm>
#include <string_view>

namespace shoal {

inline constexpr std::string_view kWhiteSpace = " \t\r\n";

/// Returns `text` without the `blanks` at its ends.
[[nodiscard]] constexpr std::string_view trimmed(std::string_view text, std::string_view blanks = kWhiteSpace) {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

/// Skips leading separators, then removes and returns the next word. The result is empty only if no words are left.
inline std::string_view take_word(std::string_view& text, std::string_view separators = kWhiteSpace) {
  text.remove_prefix(std::min(text.find_first_not_of(separators), text.size()));
  const std::string_view word = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(word.size());
  return word;
}

/// Removes and returns the text before the next separator, and discards the separator. Two adjacent separators yield an
/// empty result.
inline std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

}  // namespace shoal
