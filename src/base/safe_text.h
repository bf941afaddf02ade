// The one rule for text that comes from outside and is shown to people. A character is unsafe if it can steer a
// terminal, break a line or reorder the text around it. admin/page.html has the same set as a regular expression.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/containers.h"

namespace shoal {

struct Character {
  std::string_view bytes;  // One byte if it is not UTF-8.
  std::uint32_t code = 0;  // The code point, or that byte.
  bool is_utf8 = false;
  bool is_safe = false;  // UTF-8, and not C0, DEL, C1, a bidirectional control or a line or paragraph separator.
};

/// Removes the first character from `text`. REQUIRES: not empty.
[[nodiscard]] Character take_character(std::string_view& text);

/// `\u202e`, as in JSON and TOML. Every unsafe character has a code that fits.
[[nodiscard]] FixedString<6> unicode_escape(std::uint32_t code);

/// With "?" for each unsafe character.
[[nodiscard]] std::string plain_text(std::string_view text);

/// With a `unicode_escape` for each unsafe character that is not in `allowed`. JSON keeps its meaning.
[[nodiscard]] std::string escape_unsafe(std::string_view text, std::string_view allowed);

}  // namespace shoal
