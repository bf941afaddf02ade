// Words, lists and numbers in HAProxy's texts: its configuration, server options and replies.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::haproxy {

/// Whether `word` is one of `list`, which has spaces between its words.
[[nodiscard]] bool is_one_of(std::string_view word, std::string_view list);
/// Empty parts are left out.
[[nodiscard]] std::vector<std::string> split_list(std::string_view text, char separator);

/// False unless all of `text` is a number that fits.
template <typename Int>
[[nodiscard]] bool parse_number(std::string_view text, Int& value) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size() && !text.empty();
}
[[nodiscard]] inline std::uint32_t number_or_zero(std::string_view text) {
  std::uint32_t value = 0;
  return parse_number(text, value) ? value : 0;
}
/// Of the digits that `text` begins with; 0 if there are none.
[[nodiscard]] std::uint32_t leading_number(std::string_view text);

}  // namespace shoal::haproxy
