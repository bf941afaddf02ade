#include "config/text.h"

#include <algorithm>
#include <array>

#include "base/ascii.h"
#include "base/json.h"

namespace shoal::config {

std::string in_quotes(std::string_view text) {
  std::string out;
  append_json_text(out, text);
  return out;
}

std::size_t edit_distance(std::string_view a, std::string_view b) {
  // Three rows of the usual table: a swap of neighbours looks two rows back.
  std::vector<std::size_t> before(b.size() + 1);
  std::vector<std::size_t> previous(b.size() + 1);
  std::vector<std::size_t> row(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) previous[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const bool same = ascii_lower(a[i - 1]) == ascii_lower(b[j - 1]);
      row[j] = std::min({previous[j] + 1, row[j - 1] + 1, previous[j - 1] + (same ? 0 : 1)});
      const bool swapped = i > 1 && j > 1 && ascii_lower(a[i - 1]) == ascii_lower(b[j - 2]) &&
                           ascii_lower(a[i - 2]) == ascii_lower(b[j - 1]);
      if (swapped) row[j] = std::min(row[j], before[j - 2] + 1);
    }
    std::swap(before, previous);
    std::swap(previous, row);
  }
  return previous[b.size()];
}

std::string_view nearest(std::string_view word, const std::vector<std::string_view>& candidates) {
  constexpr std::size_t kWordBytesMax = 128;  // Nothing longer is a slip of the finger; bounds the work.
  if (word.empty() || word.size() > kWordBytesMax) return {};
  std::string_view best;
  std::size_t best_distance = std::max<std::size_t>(2, word.size() / 3) + 1;
  for (const std::string_view candidate : candidates) {
    const std::size_t distance = edit_distance(word, candidate);
    // A word of which nothing is left is no near one.
    if (distance < best_distance && distance < std::max(word.size(), candidate.size())) {
      best = candidate;
      best_distance = distance;
    }
  }
  return best;
}

std::string did_you_mean(std::string_view candidate) {
  return candidate.empty() ? std::string() : "; did you mean " + std::string(candidate) + "?";
}

bool parse_json_strings(std::string_view text, std::vector<std::string>& out) {
  out.clear();
  JsonReader reader(text);
  reader.array([&] { reader.text(out.emplace_back()); });
  return reader.at_end();
}

std::string_view trimmed(std::string_view text) {
  // No-break spaces (U+00A0, U+202F), U+3000, and what has no width: U+200B, U+200E, U+200F, U+2060, U+FEFF.
  static constexpr std::array<std::string_view, 14> kSpaces = {" ",
                                                               "\t",
                                                               "\r",
                                                               "\n",
                                                               "\v",
                                                               "\f",
                                                               "\xc2\xa0",
                                                               "\xe2\x80\xaf",
                                                               "\xe3\x80\x80",
                                                               "\xe2\x80\x8b",
                                                               "\xe2\x80\x8e",
                                                               "\xe2\x80\x8f",
                                                               "\xe2\x81\xa0",
                                                               "\xef\xbb\xbf"};
  const auto take_one = [&text] {
    for (const std::string_view space : kSpaces) {
      if (text.substr(0, space.size()) == space) {
        text.remove_prefix(space.size());
        return true;
      }
      if (text.size() >= space.size() && text.substr(text.size() - space.size()) == space) {
        text.remove_suffix(space.size());
        return true;
      }
    }
    return false;
  };
  while (take_one()) {
  }
  return text;
}

std::string_view unquoted(std::string_view text) {
  struct Pair {
    std::string_view open, close;
  };
  constexpr std::array<Pair, 5> kPairs = {
      {{"\"", "\""}, {"'", "'"}, {"`", "`"}, {"\xe2\x80\x9c", "\xe2\x80\x9d"}, {"\xe2\x80\x98", "\xe2\x80\x99"}}};
  text = trimmed(text);
  for (const auto& [open, close] : kPairs) {
    if (text.size() < open.size() + close.size() || text.substr(0, open.size()) != open ||
        text.substr(text.size() - close.size()) != close) {
      continue;
    }
    const std::string_view inside = text.substr(open.size(), text.size() - open.size() - close.size());
    // `"a", "b"` begins and ends with one, and is two words.
    return inside.find(open) == std::string_view::npos ? unquoted(inside) : text;
  }
  return text;
}

std::string lowered(std::string_view text) {
  std::string out(text);
  std::transform(out.begin(), out.end(), out.begin(), &ascii_lower);
  return out;
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> out;
  for (;;) {
    const std::size_t end = text.find(separator);
    out.push_back(text.substr(0, end));
    if (end == std::string_view::npos) return out;
    text.remove_prefix(end + 1);
  }
}

bool has_control_bytes(std::string_view text) {
  return std::any_of(text.begin(), text.end(), [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte < 0x20 || byte == 0x7f;
  });
}

}  // namespace shoal::config
