#include "base/saved_text.h"

#include <cerrno>
#include <cstddef>
#include <cstdio>

#include "base/utf8.h"
#include "base/words.h"

namespace shoal {

Result<std::string_view> text_from_file(std::string_view bytes) {
  // In UTF-16, every other byte of an ASCII text is zero. A power cut leaves zeros only in long runs.
  const auto is_zero = [bytes](std::size_t i) { return bytes[i] == '\0'; };
  const bool alternates =
      bytes.size() >= 4 && is_zero(0) != is_zero(1) && is_zero(1) != is_zero(2) && is_zero(2) != is_zero(3);
  if (alternates || bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) {
    return Error{EILSEQ, "is not UTF-8, but probably UTF-16; save it as UTF-8"};
  }
  if (bytes.find('\n') == bytes.npos && trimmed(bytes).find('\r') != bytes.npos && is_utf8(bytes)) {
    return Error{EILSEQ, "has CR alone between its lines; save it with LF or CR LF"};
  }
  return without_byte_order_mark(bytes);
}

bool is_invisible(const Character& c) {
  const auto is_in = [&c](std::uint32_t first, std::uint32_t last) { return c.code >= first && c.code <= last; };
  return c.is_utf8 && (c.code == 0xa0 || is_in(0x2000, 0x200f) || is_in(0x2028, 0x202f) || is_in(0x205f, 0x2069) ||
                       c.code == 0x3000 || c.code == 0xfeff);
}

std::string pasted_character_in(std::string_view text) {
  while (!text.empty()) {
    const Character c = take_character(text);
    const bool is_quote = c.code >= 0x2018 && c.code <= 0x201f;
    if (!is_quote && !is_invisible(c)) continue;
    char code[16];
    std::snprintf(code, sizeof code, " (U+%04X); ", c.code);
    if (is_quote) return std::string("a curly quote") + code + "use a straight one";
    return std::string(c.code == 0xa0 ? "a no-break space" : "an invisible character") + code + "delete it";
  }
  return {};
}

}  // namespace shoal
