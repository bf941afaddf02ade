// Classifies ASCII characters independently of the locale, for protocols and settings. Prefer these functions and
// std::from_chars to <cctype> and strtol, because the first use of glibc's locale tables adds up to 128 KiB to the
// static binary's resident memory.
#pragma once

namespace shoal {

[[nodiscard]] constexpr char ascii_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

[[nodiscard]] constexpr bool is_ascii_letter(char c) { return ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z'; }
[[nodiscard]] constexpr bool is_ascii_digit(char c) { return c >= '0' && c <= '9'; }

}  // namespace shoal
