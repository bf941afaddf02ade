// Helpers that make test input for parsers: a text as different editors would save it, or with random damage.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"

namespace shoal::test {

inline bool contains(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

inline std::string with_line_ends(std::string_view text, std::string_view line_end) {
  std::string out;
  for (const char& c : text) out += c == '\n' ? line_end : std::string_view(&c, 1);
  return out;
}

/// Returns variants of `text` with other line endings, a byte order mark or whitespace, as other editors and systems
/// would save it. REQUIRES: `text` is ASCII and ends with a newline.
inline std::vector<std::string> saved_forms(const std::string& text) {
  const std::string windows = with_line_ends(text, "\r\n");
  return {windows, "\xef\xbb\xbf" + windows, with_line_ends(text, " \t\n"), "\n  " + with_line_ends(text, "\n\n  "),
          text.substr(0, text.size() - 1)};
}

struct RefusedForm {
  std::string bytes;
  std::string_view cause;  // The error must contain these words.
};

/// Returns `text` in the forms that shoal does not read. REQUIRES: `text` is ASCII and has several lines.
inline std::vector<RefusedForm> refused_forms(const std::string& text) {
  std::string little, big;
  for (const char c : text) {
    little.append(1, c).append(1, '\0');
    big.append(1, '\0').append(1, c);
  }
  return {{"\xff\xfe" + little, "UTF-16"},
          {"\xfe\xff" + big, "UTF-16"},
          {little, "UTF-16"},
          {big, "UTF-16"},
          {with_line_ends(text, "\r"), "CR alone"}};
}

/// Returns the message of a failed result, or "no error".
template <typename Result>
std::string message_of(const Result& result) {
  return result.ok() ? "no error" : result.error().message;
}

/// Returns `text` after one to three random edits. Each edit replaces or inserts a byte, or repeats or deletes a range.
inline std::string damaged(Rng& rng, std::string text) {
  constexpr std::string_view kMarks = " \t\r\n;\\\"'#$<>&|,()[]{}*?/.:-%@0123456789aZ";
  for (std::uint64_t changes = 1 + rng.below(3); changes > 0; --changes) {
    const std::size_t at = rng.below(text.size() + 1);
    const char c = rng.one_in(4) ? static_cast<char>(rng.next()) : kMarks[rng.below(kMarks.size())];
    switch (rng.below(5)) {
      case 0: text.erase(at, 1 + rng.below(8)); break;
      case 1: text.insert(at, text.substr(at, rng.below(80))); break;
      case 2: text.insert(at, 1, c); break;
      default: text.replace(at, 1, 1, c);
    }
  }
  return text;
}

}  // namespace shoal::test
