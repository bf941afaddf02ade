#include "base/safe_text.h"

#include <algorithm>
#include <cstdio>

#include "base/utf8.h"

namespace shoal {
namespace {

constexpr bool is_unsafe(std::uint32_t c) {
  if (c < 0xa0) return c < 0x20 || c >= 0x7f;
  // U+2028 and U+2029 are the line and paragraph separators. The rest control bidirectional text: they are the three
  // direction marks, the embeddings and overrides (U+202A to U+202E), and the isolates (U+2066 to U+2069).
  return c == 0x61c || c == 0x200e || c == 0x200f || (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
}

}  // namespace

Character take_character(std::string_view& text) {
  const std::size_t size = utf8_size(text);
  Character out{text.substr(0, std::max<std::size_t>(size, 1)), static_cast<unsigned char>(text[0]), size > 0};
  if (size > 1) out.code &= 0x7fU >> size;
  for (const char c : out.bytes.substr(1)) out.code = out.code << 6 | (static_cast<unsigned char>(c) & 0x3fU);
  out.is_safe = out.is_utf8 && !is_unsafe(out.code);
  text.remove_prefix(out.bytes.size());
  return out;
}

FixedString<6> unicode_escape(std::uint32_t code) {
  char text[8];
  std::snprintf(text, sizeof text, "\\u%04x", code & 0xffffU);
  return FixedString<6>(text);
}

std::string plain_text(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const Character c = take_character(text);
    out += c.is_safe ? c.bytes : "?";
  }
  return out;
}

std::string escape_unsafe(std::string_view text, std::string_view allowed) {
  std::string out;
  while (!text.empty()) {
    const Character c = take_character(text);
    const bool stays = c.is_safe || allowed.find(c.bytes) != std::string_view::npos;
    out += stays ? c.bytes : unicode_escape(c.code).view();
  }
  return out;
}

}  // namespace shoal
