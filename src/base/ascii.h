// Classifies ASCII characters independently of the locale, for protocols and settings. Prefer these functions and
// std::from_chars to <cctype> and strtol, because the first use of glibc's locale tables adds up to 128 KiB to the
// static binary's resident memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace shoal {

inline constexpr std::string_view kHexDigits = "0123456789abcdef";
inline constexpr std::string_view kCapitalHexDigits = "0123456789ABCDEF";

[[nodiscard]] constexpr char ascii_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

[[nodiscard]] constexpr bool is_ascii_letter(char c) { return ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z'; }
[[nodiscard]] constexpr bool is_ascii_digit(char c) { return c >= '0' && c <= '9'; }

[[nodiscard]] inline std::string lowered(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = ascii_lower(c);
  return out;
}

/// Returns the last `digits` hex digits of `value`, with leading zeros.
[[nodiscard]] inline std::string hex_text(std::uint64_t value, std::size_t digits) {
  std::string out(digits, '0');
  for (; digits > 0; value /= 16) out[--digits] = kHexDigits[value % 16];
  return out;
}

}  // namespace shoal
