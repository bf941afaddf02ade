// Checks text that a person may have saved or pasted. Text is UTF-8, with LF or CR LF between its lines, and may begin
// with a byte order mark. Other forms are never converted: they are recognized only so that an error can name them.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "base/safe_text.h"

namespace shoal {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

[[nodiscard]] constexpr std::string_view without_byte_order_mark(std::string_view text) {
  return text.substr(text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
}

/// Returns `bytes` without a byte order mark, or an error if a parser would not even find their lines. The error's
/// message follows the file's name. Single bad bytes are left to the parser, because they are harmless in a comment,
/// and because most of a file that a power cut has damaged can still be used.
[[nodiscard]] Result<std::string_view> text_from_file(std::string_view bytes);

/// Returns true for a character beyond ASCII that looks like a space, or like nothing.
[[nodiscard]] bool is_invisible(const Character& c);

/// Names the first curly quote or invisible character in `text`, and the fix. Returns "" if there is none. Word
/// processors, chats and web pages put such characters in the place of the plain ones.
[[nodiscard]] std::string pasted_character_in(std::string_view text);

}  // namespace shoal
