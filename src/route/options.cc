#include "route/options.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

#include "base/ascii.h"
#include "base/words.h"

namespace shoal::route {
namespace {

bool is_pair_name(std::string_view name) {
  const auto is_allowed = [](char c) { return (c >= 'a' && c <= 'z') || is_ascii_digit(c) || c == '_'; };
  return !name.empty() && name != kStripPrefix && std::all_of(name.begin(), name.end(), is_allowed);
}

/// Option values must not contain control characters, because a newline could inject an HTTP header.
bool has_control_character(std::string_view value) {
  return std::any_of(value.begin(), value.end(),
                     [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; });
}

std::string percent_encoded(std::string_view value) {
  constexpr std::string_view kHexDigits = "0123456789ABCDEF";
  constexpr std::string_view kPlainMarks = "-._~:/";
  std::string out;
  for (const char c : value) {
    const std::size_t byte = static_cast<unsigned char>(c);
    if (is_ascii_letter(c) || is_ascii_digit(c) || kPlainMarks.find(c) != std::string_view::npos) {
      out += c;
    } else {
      out += {'%', kHexDigits[byte / 16], kHexDigits[byte % 16]};
    }
  }
  return out;
}

/// Returns an empty string if a percent sign is not followed by two hex digits.
std::string percent_decoded(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<std::uint8_t>(text[i]);
    if (text[i] == '%') {
      const char* const digits = text.data() + i + 1;
      i += 2;
      if (i >= text.size() || std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return {};
    }
    out += static_cast<char>(byte);
  }
  return out;
}

void append_word(std::string& text, std::string_view word) {
  if (!word.empty()) text.append(text.empty() ? "" : " ").append(word);
}

}  // namespace

Options::Options(bool has_strip_word, std::string_view words) {
  assign(has_strip_word, {});
  while (!words.empty()) {
    std::string_view word = take_word(words);
    const std::string_view name = take_until(word, '=');
    const std::string value = percent_decoded(word);
    if (is_pair_name(name) && !has_control_character(value) && value_of(name).empty()) put_pair(name, value);
  }
}

Options Options::from_text(std::string_view words) {
  std::string_view rest = words;
  return {take_word(rest) == kStripWord, words};
}

std::string Options::set(const OptionSpec& option, std::string_view written) {
  std::string value;
  if (std::string wrong = option.parse(written, value); !wrong.empty()) return wrong;
  if (has_control_character(value)) return "has a control character; remove it";
  if (option.name == kStripPrefix) {
    assign(!value.empty(), pairs());
  } else if (!put_pair(option.name, value)) {
    return "is too long: a route's options may have " + std::to_string(kPairsSizeMax) + " characters in all";
  }
  return {};
}

std::string Options::value_of(std::string_view name) const {
  if (name == kStripPrefix) return strips_prefix() ? "true" : "";
  for (std::string_view rest = pairs(); !rest.empty();) {
    std::string_view pair = take_word(rest);
    if (take_until(pair, '=') == name) return percent_decoded(pair);
  }
  return {};
}

bool Options::strips_prefix() const { return pairs().size() != text_.size(); }

std::string_view Options::pairs() const {
  std::string_view rest = text_;
  return take_until(rest, ' ') == kStripWord ? rest : std::string_view(text_);
}

Options Options::checked(OptionTable table, std::string* wrong) const {
  Options out;
  for (const OptionSpec& option : table) {
    const std::string value = value_of(option.name);
    if (value.empty()) continue;
    const std::string fault = out.set(option, value);
    if (wrong != nullptr && !fault.empty()) *wrong = std::string(option.name).append(" ").append(fault);
  }
  return out;
}

const OptionSpec* Options::conflict_with(const Options& other) const {
  for (const OptionSpec& option : option_table()) {
    if (option.tasks_must_agree && value_of(option.name) != other.value_of(option.name)) return &option;
  }
  return nullptr;
}

bool Options::outranks(const Options& other) const {
  // Compare strips_prefix() first, to agree with older shoal releases, which compare only that flag.
  return std::pair(strips_prefix(), pairs()) > std::pair(other.strips_prefix(), other.pairs());
}

void Options::assign(bool has_strip_word, std::string_view sorted_pairs) {
  std::string whole(has_strip_word ? kStripWord : "");
  append_word(whole, sorted_pairs);
  text_ = std::move(whole);
}

bool Options::put_pair(std::string_view name, std::string_view value) {
  std::string sorted;
  std::string later;
  for (std::string_view rest = pairs(); !rest.empty();) {
    const std::string_view pair = take_word(rest);
    const std::string_view its_name = pair.substr(0, pair.find('='));
    if (its_name != name) append_word(its_name < name ? sorted : later, pair);
  }
  if (!value.empty()) append_word(sorted, std::string(name).append("=").append(percent_encoded(value)));
  append_word(sorted, later);
  if (sorted.size() > kPairsSizeMax) return false;
  assign(strips_prefix(), sorted);
  return true;
}

}  // namespace shoal::route
