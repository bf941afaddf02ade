#include "route/options.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/words.h"
#include "route/percent.h"

namespace shoal::route {
namespace {

using Form = OptionSpec::Form;

// These characters are common in headers, and mean nothing to HAProxy in a map or in a command. Leaving them unencoded
// saves room in a task's announcement.
constexpr std::string_view kPlainValueMarks = "-._~:/=*'+";
constexpr std::string_view kProtectionPrefix = "require_";

/// Returns "auth" for "2.auth" and for "auth".
std::string_view without_route_number(std::string_view name) {
  const std::size_t digits = name.find_first_not_of("0123456789");
  const bool has_number = digits != std::string_view::npos && digits > 0 && name[digits] == '.' && name[0] != '0';
  return has_number ? name.substr(digits + 1) : name;
}

bool is_pair_name(std::string_view name) {
  name = without_route_number(name);
  const auto is_allowed = [](char c) { return (c >= 'a' && c <= 'z') || is_ascii_digit(c) || c == '_'; };
  return !name.empty() && name != kStripPrefix && std::all_of(name.begin(), name.end(), is_allowed);
}

bool is_unknown_protection(std::string_view name) {
  name = without_route_number(name);
  return name.starts_with(kProtectionPrefix) && find_option(name) == nullptr;
}

bool has_form(std::string_view name, Form form) {
  const OptionSpec* const option = find_option(without_route_number(name));
  return option != nullptr && option->form == form;
}

bool is_off(const Values& values) { return values.size() == 1 && values.front() == kOff; }

/// Option values must not contain control characters, because a newline could inject an HTTP header.
bool has_control_character(std::string_view value, std::string_view except = {}) {
  return std::any_of(value.begin(), value.end(), [except](char c) {
    return (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) && except.find(c) == std::string_view::npos;
  });
}

/// Appends the elements of an encoded value to `out`. Returns false if the value is malformed.
bool decode_elements(std::string_view text, Values& out) {
  do {
    const std::optional<std::string> element = percent_decoded(take_until(text, ','));
    if (!element || element->empty() || has_control_character(*element)) return false;
    out.push_back(*element);
  } while (!text.empty());
  return true;
}

std::string joined_with_commas(const Values& values) {
  std::string out;
  for (const std::string& value : values) out.append(out.empty() ? "" : ",").append(value);
  return out;
}

/// Parses what a user has written for one option, and adds it to `values`.
std::string add_elements(const OptionSpec& option, std::string_view written, Values& values) {
  if (has_control_character(written, option.takes_lines ? kWhiteSpace : "")) {
    return "has a control character; remove it";
  }
  if (!option.is_list()) values.clear();
  // A protection has a parser that accepts only the exact word "off", and a message may be any text.
  if (!option.protects && !option.is_internal && (written == kOff || written == "false")) {
    const bool was_on = !values.empty() && !is_off(values);
    values = {std::string(kOff)};
    return was_on ? "is both off and on; remove one of the two" : "";
  }
  do {
    const std::string_view text = option.form == Form::kSet ? take_word(written, ", ") : std::exchange(written, {});
    std::string value;
    if (std::string wrong = option.parse(text, value); !wrong.empty()) return wrong;
    if (!value.empty()) values.push_back(std::move(value));
  } while (written.find_first_not_of(", ") != std::string_view::npos);
  if (option.form == Form::kSet) {
    std::sort(values.begin(), values.end());
    values.erase(std::unique(values.begin(), values.end()), values.end());
  }
  const bool has_off = std::find(values.begin(), values.end(), kOff) != values.end();
  return has_off && values.size() > 1 ? "is both off and on; remove one of the two" : "";
}

}  // namespace

std::string stored_name(std::string_view option, std::size_t route_number) {
  if (route_number == 0) return std::string(option);
  return std::to_string(route_number).append(".").append(option == kStripPrefix ? kOwnStrip : option);
}

Options::Options(bool has_strip_word, const Pairs& pairs) : text_(has_strip_word ? kStripWord : "") {
  for (const auto& [name, values] : pairs) {
    for (const std::string& value : values) {
      if (&value == &values.front()) text_.append(text_.empty() ? "" : " ").append(name);
      text_.append(&value == &values.front() ? "=" : ",").append(percent_encoded(value, kPlainValueMarks));
    }
  }
}

Options::Options(bool has_strip_word, std::string_view words) {
  Pairs read;
  bool is_damaged = false;
  for (std::string_view word; !(word = take_word(words)).empty();) {
    const std::string_view name = take_until(word, '=');
    Values values;
    if (!is_pair_name(name) || !decode_elements(word, values)) {
      is_damaged = true;
      continue;
    }
    Values& all = read[std::string(name)];
    all.insert(all.end(), values.begin(), values.end());
  }
  if (is_damaged) read[std::string(kUnreadable)] = {"true"};
  *this = Options(has_strip_word, read);
  if (pairs().size() > kPairsSizeMax) *this = Options(has_strip_word, Pairs{{std::string(kUnreadable), {"true"}}});
}

Options Options::from_text(std::string_view words) {
  std::string_view rest = words;
  const bool has_strip_word = take_word(rest) == kStripWord;
  return {has_strip_word, has_strip_word ? rest : words};
}

Options Options::from_plain_words(bool has_strip_word, std::span<const std::string> words) {
  std::string encoded;
  for (std::string_view word : words) {
    const std::string_view name = take_until(word, '=');
    encoded.append(percent_encoded(name)).append("=").append(percent_encoded(word)).append(" ");
  }
  return {has_strip_word, encoded};
}

Options::Pairs Options::decoded() const {
  Pairs out;
  for (std::string_view rest = pairs(); !rest.empty();) {
    std::string_view pair = take_until(rest, ' ');
    const std::string name(take_until(pair, '='));
    static_cast<void>(decode_elements(pair, out[name]));
  }
  return out;
}

std::string Options::set(const OptionSpec& option, std::string_view written, std::size_t route_number) {
  const std::string name = stored_name(option.name, route_number);
  Values values = values_of(name);
  if (std::string wrong = add_elements(option, written, values); !wrong.empty()) return wrong;
  if (name == kStripPrefix) {
    *this = Options(!is_off(values), decoded());
    return {};
  }
  Options changed = *this;
  changed.put(name, values);
  if (changed.pairs().size() > kPairsSizeMax) {
    return "is too long: a route's options may have " + std::to_string(kPairsSizeMax) + " characters in all";
  }
  *this = std::move(changed);
  return {};
}

void Options::put(std::string_view name, const Values& values) {
  Pairs all = decoded();
  all[std::string(name)] = values;
  *this = Options(strips_prefix(), all);
}

Values Options::values_of(std::string_view name) const {
  if (name == kStripPrefix) return strips_prefix() ? Values{"true"} : Values();
  Values out;
  for (std::string_view rest = pairs(); !rest.empty() && out.empty();) {
    std::string_view pair = take_until(rest, ' ');
    if (take_until(pair, '=') == name) static_cast<void>(decode_elements(pair, out));
  }
  return out;
}

std::string Options::value_of(std::string_view name) const { return joined_with_commas(values_of(name)); }

bool Options::is_on(std::string_view name) const {
  const Values values = values_of(name);
  return !values.empty() && !is_off(values);
}

std::vector<std::string> Options::plain_words() const {
  std::vector<std::string> out;
  for (const auto& [name, values] : decoded()) {
    for (const std::string& value : has_form(name, Form::kSequence) ? values : Values{joined_with_commas(values)}) {
      out.push_back(std::string(name).append("=").append(value));
    }
  }
  return out;
}

bool Options::strips_prefix() const { return pairs().size() != text_.size(); }

std::string_view Options::pairs() const {
  std::string_view rest = text_;
  return take_until(rest, ' ') == kStripWord ? rest : std::string_view(text_);
}

Options Options::for_route(std::size_t route_number) const {
  const std::string prefix = std::to_string(route_number) + ".";
  Pairs shared;
  Pairs own;
  for (auto& [name, values] : decoded()) {
    if (without_route_number(name) == name) {
      shared.emplace(name, std::move(values));
    } else if (name.starts_with(prefix)) {
      own.emplace(name.substr(prefix.size()), std::move(values));
    }
  }
  return Options(strips_prefix(), shared).overridden_by(Options(false, own));
}

Options Options::overridden_by(const Options& stronger) const {
  Pairs all = decoded();
  for (const auto& [name, values] : stronger.decoded()) {
    Values& result = all[name];
    if (!has_form(name, Form::kSequence) || is_off(result) || is_off(values)) result.clear();
    result.insert(result.end(), values.begin(), values.end());
  }
  return {strips_prefix(), all};
}

void Options::tighten(const Options& other) {
  if (other.pairs().empty() || other.pairs() == pairs()) return;
  Pairs all = decoded();
  for (const auto& [name, values] : other.decoded()) {
    const OptionSpec* const option = find_option(name);
    const bool combines = option != nullptr && option->stricter != nullptr;
    if (is_off(values) || (!combines && !is_unknown_protection(name))) continue;
    Values& ours = all[name];
    ours = combines && !ours.empty() && !is_off(ours) ? option->stricter(ours, values) : values;
  }
  *this = Options(strips_prefix(), all);
}

Options Options::with_pairs(bool has_strip_word, bool (*is_kept)(std::string_view name, std::string_view value)) const {
  Options out;
  if (has_strip_word) out.text_ = kStripWord;
  for (std::string_view rest = pairs(); !rest.empty();) {
    const std::string_view pair = take_until(rest, ' ');
    std::string_view value = pair;
    const std::string_view name = take_until(value, '=');
    if (is_kept(name, value)) out.text_.append(out.text_.empty() ? "" : " ").append(pair);
  }
  return out;
}

Options Options::protection() const {
  return with_pairs(false, [](std::string_view name, std::string_view value) {
    const OptionSpec* const option = find_option(without_route_number(name));
    return value != kOff && (option == nullptr ? is_unknown_protection(name) : option->protects);
  });
}

Options Options::of_service() const {
  return with_pairs(false, [](std::string_view name, std::string_view /*value*/) {
    const OptionSpec* const option = find_option(name);
    return option != nullptr && option->is_of_service;
  });
}

bool Options::has_unknown_protection() const {
  for (std::string_view rest = pairs(); !rest.empty();) {
    std::string_view pair = take_until(rest, ' ');
    if (is_unknown_protection(take_until(pair, '='))) return true;
  }
  return false;
}

Options Options::checked(OptionTable table, std::string* wrong) const {
  Pairs out;
  for (const auto& [name, values] : decoded()) {
    const auto is_named = [&name = name](const OptionSpec& row) { return row.name == without_route_number(name); };
    const auto option = std::find_if(table.begin(), table.end(), is_named);
    if (option == table.end()) {
      out.emplace(name, values);
      continue;
    }
    Values valid;
    std::string fault = values.size() > 1 && !option->is_list() ? "has several values" : "";
    for (std::size_t i = 0; i < values.size() && fault.empty(); ++i) fault = add_elements(*option, values[i], valid);
    if (fault.empty()) {
      out.emplace(name, std::move(valid));
      continue;
    }
    if (wrong != nullptr) *wrong = std::string(option->name).append(" ").append(fault);
    if (option->protects) out[std::string(kUnreadable)] = {"true"};
  }
  return {strips_prefix(), out};
}

Options Options::with_stripping(bool strips) const { return {strips, decoded()}; }

Options Options::without_off() const {
  return with_pairs(strips_prefix(), [](std::string_view /*name*/, std::string_view value) { return value != kOff; });
}

const OptionSpec* Options::conflict_with(const Options& other) const {
  for (const OptionSpec& option : option_table()) {
    if (option.tasks_must_agree && value_of(option.name) != other.value_of(option.name)) return &option;
  }
  return nullptr;
}

bool Options::outranks(const Options& other) const {
  // Compare strips_prefix() first, because all releases must break a tie in the same order.
  return std::pair(strips_prefix(), pairs()) > std::pair(other.strips_prefix(), other.pairs());
}

}  // namespace shoal::route
