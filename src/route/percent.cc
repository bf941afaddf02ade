#include "route/percent.h"

#include <charconv>
#include <cstddef>
#include <cstdint>

#include "base/ascii.h"

namespace shoal::route {
namespace {

constexpr std::size_t kEscapeSize = 3;

/// Returns the byte for which the escape at the start of `text` stands, or nullopt if no escape is there.
std::optional<char> leading_escape(std::string_view text) {
  if (text.size() < kEscapeSize || text[0] != '%') return std::nullopt;
  std::uint8_t byte = 0;
  const char* const end = text.data() + kEscapeSize;
  if (std::from_chars(text.data() + 1, end, byte, 16).ptr != end) return std::nullopt;
  return static_cast<char>(byte);
}

}  // namespace

std::string percent_encoded(std::string_view text, std::string_view plain_marks) {
  std::string out;
  for (const char c : text) {
    const std::size_t byte = static_cast<unsigned char>(c);
    if (is_ascii_letter(c) || is_ascii_digit(c) || plain_marks.find(c) != std::string_view::npos) {
      out += c;
    } else {
      out += {'%', kCapitalHexDigits[byte / 16], kCapitalHexDigits[byte % 16]};
    }
  }
  return out;
}

std::optional<std::string> percent_decoded(std::string_view text) {
  for (std::size_t at = text.find('%'); at != std::string_view::npos; at = text.find('%', at + 1)) {
    if (!leading_escape(text.substr(at))) return std::nullopt;
  }
  return leniently_decoded(text);
}

std::string leniently_decoded(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::optional<char> escaped = leading_escape(text);
    out += escaped.value_or(text[0]);
    text.remove_prefix(escaped ? kEscapeSize : 1);
  }
  return out;
}

}  // namespace shoal::route
