// Sanitizes untrusted text before it is shown to people. A character is unsafe if it can control a terminal, break a
// line or reorder the surrounding text. admin/page.html lists the same characters in a regular expression.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/containers.h"

namespace shoal {

struct Character {
  std::string_view bytes;  // For invalid UTF-8, this is a single byte.
  std::uint32_t code = 0;  // This is the code point or, for invalid UTF-8, the byte's value.
  bool is_utf8 = false;
  // This is false for invalid UTF-8, control characters (C0, DEL, C1), bidirectional controls, and line and paragraph
  // separators.
  bool is_safe = false;
};

/// Removes and returns the first character of `text`. REQUIRES: `text` is not empty.
[[nodiscard]] Character take_character(std::string_view& text);

/// Returns an escape such as `\u202e`, as in JSON and TOML. Four hex digits are enough for every unsafe character.
[[nodiscard]] FixedString<6> unicode_escape(std::uint32_t code);

/// Returns `text` with each unsafe character replaced by "?".
[[nodiscard]] std::string plain_text(std::string_view text);

/// Returns `text` with each unsafe character replaced by its unicode_escape(), except for the characters in `allowed`.
/// Unlike plain_text(), this preserves the values of JSON strings.
[[nodiscard]] std::string escape_unsafe(std::string_view text, std::string_view allowed);

}  // namespace shoal
