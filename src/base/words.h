// Taking text apart from the front, without a copy.
#pragma once

#include <algorithm>
#include <string_view>

namespace shoal {

inline constexpr std::string_view kWhiteSpace = " \t\r\n";

/// The next word, however many separators stand before it. Empty only at the end.
inline std::string_view take_word(std::string_view& text, std::string_view separators = kWhiteSpace) {
  text.remove_prefix(std::min(text.find_first_not_of(separators), text.size()));
  const std::string_view word = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(word.size());
  return word;
}

/// Everything up to the next separator, which is dropped. May be empty, as a column or a line.
inline std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

}  // namespace shoal
