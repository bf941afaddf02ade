// Parses whitespace-separated fields, as found in /proc files. We avoid sscanf because it adds 90 KB to the binary.
#pragma once

#include <charconv>
#include <string_view>

#include "base/words.h"

namespace shoal::reactor {

inline void skip_fields(std::string_view& line, int count) {
  for (; count > 0; --count) static_cast<void>(take_word(line));
}

template <typename T>
bool read_number(std::string_view text, T& out, int base = 10) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out, base);
  return error == std::errc{} && end == text.data() + text.size();
}

}  // namespace shoal::reactor
