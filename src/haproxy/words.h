// Provides helpers for parsing words, lists and numbers in HAProxy's configuration and runtime API responses.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::haproxy {

/// Returns true if the space-separated `list` contains `word`.
[[nodiscard]] bool is_one_of(std::string_view word, std::string_view list);
/// Splits `text` at each `separator`, and omits empty parts.
[[nodiscard]] std::vector<std::string> split_list(std::string_view text, char separator);

/// Returns false unless all of `text` is a number that fits in `Int`.
template <typename Int>
[[nodiscard]] bool parse_number(std::string_view text, Int& value) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size() && !text.empty();
}
[[nodiscard]] inline std::uint32_t number_or_zero(std::string_view text) {
  std::uint32_t value = 0;
  return parse_number(text, value) ? value : 0;
}
/// Parses the digits at the start of `text`, or returns 0 if there are none.
[[nodiscard]] std::uint32_t leading_number(std::string_view text);

}  // namespace shoal::haproxy
