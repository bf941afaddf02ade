#include "config/limits.h"

#include <algorithm>

#include "base/token_text.h"
#include "config/text.h"

namespace shoal::config {
namespace {

/// Returns the offset of the last byte of the TOML string that opens at `at`. The result need not be exact for a
/// malformed string, because the TOML parser will stop there anyway.
std::size_t toml_string_end(std::string_view text, std::size_t at) {
  const char quote = text[at];
  const std::string triple(3, quote);
  const bool is_multiline = text.substr(at, 3) == triple;
  for (at += is_multiline ? 3 : 1; at < text.size(); ++at) {
    if (text[at] == '\\' && quote == '"') {
      ++at;
    } else if (!is_multiline && (text[at] == quote || text[at] == '\n')) {
      return at;
    } else if (is_multiline && text.substr(at, 3) == triple) {
      // The string's content may end in quotes, just before the three closing quotes.
      return std::min(text.find_first_not_of(quote, at), text.size()) - 1;
    }
  }
  return text.size();
}

}  // namespace

std::string exceeded_toml_limit(std::string_view text, std::size_t& position) {
  std::string open;  // This is the stack of unclosed brackets and braces.
  std::size_t parts = 1;
  std::size_t items = 0;
  for (position = 0; position < text.size(); ++position) {
    const char c = text[position];
    switch (c) {
      case '"':
      case '\'': position = toml_string_end(text, position); continue;
      case '#': position = std::min(text.find('\n', position), text.size()) - 1; continue;
      case '[':
      case '{': open += c; break;
      case ']':
      case '}':
        if (!open.empty()) open.pop_back();
        break;
      case '.':
      case '=':
      case ',':
      case '\n': break;
      default: continue;
    }
    parts = c == '.' ? parts + 1 : 1;
    if (c == '.' || c == '=' || c == '[' || (c == ',' && open.ends_with('['))) ++items;
    if (parts > kKeyPartsMax) {
      return "a key with more than " + std::to_string(kKeyPartsMax) +
             " dotted parts, which is the limit; no setting has more than 4, and strings need quotes";
    }
    if (open.size() > kNestingMax) {
      return "a value nested more than " + std::to_string(kNestingMax) +
             " deep, which is the limit; is a ] or } missing?";
    }
    if (items > kFileItemsMax) {
      return "too many items in this file: the limit is " + std::to_string(kFileItemsMax) +
             " keys and list entries; shorten the table or list at this line";
    }
  }
  return {};
}

std::string check_entry_count(std::size_t count, std::size_t most) {
  if (count <= most) return {};
  return "has " + std::to_string(count) + " entries; at most " + std::to_string(most) + " are allowed, so remove " +
         std::to_string(count - most);
}

std::string abridged(std::string_view whole) {
  const std::string shown = without_tokens(whole);
  const std::string_view text = shown;
  constexpr std::size_t kKept = 160;  // We keep this many bytes at each end.
  if (text.size() <= 3 * kKept) return std::string(text);
  const auto character_start = [text](std::size_t at) {
    while (at < text.size() && (static_cast<unsigned char>(text[at]) & 0xc0) == 0x80) ++at;
    return at;
  };
  return std::string(text.substr(0, character_start(kKept))) + " ... " +
         std::string(text.substr(character_start(text.size() - kKept)));
}

std::string with_bounded_lines(std::string_view message) {
  constexpr std::size_t kLineBytesMax = 2000;
  std::string out;
  for (const std::string_view line : split(message, '\n')) {
    out.append(line.size() > kLineBytesMax ? abridged(line) : std::string(line)).append("\n");
  }
  out.pop_back();
  return out;
}

}  // namespace shoal::config
