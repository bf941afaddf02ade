#include "config/words.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>

#include "base/json.h"
#include "base/saved_text.h"
#include "base/utf8.h"
#include "config/duration.h"
#include "config/member_rules.h"
#include "config/proxy.h"
#include "config/route_options.h"
#include "config/services.h"
#include "config/shares.h"
#include "config/text.h"
#include "config/variables.h"

namespace shoal::config {
namespace {

bool is_in(char c, std::string_view letters) { return letters.find(c) != std::string_view::npos; }

/// Maps `word` to one of the choices in `unit`, such as "debug|info|warn|error", ignoring case and accepting synonyms.
/// Returns `word` unchanged if no choice matches.
std::string meant_choice(std::string_view unit, std::string_view word) {
  struct Other {
    std::string_view said, meant;
  };
  // YAML and systemd write booleans in these ways. Without the last three, "none" would be taken for a path.
  constexpr std::array<Other, 9> kOthers = {{{"yes", "true"},
                                             {"on", "true"},
                                             {"1", "true"},
                                             {"no", "false"},
                                             {"off", "false"},
                                             {"0", "false"},
                                             {"no", "off"},
                                             {"none", "off"},
                                             {"false", "off"}}};
  const auto choices = split(unit, '|');
  const auto is_choice = [&choices](std::string_view text) {
    return std::find(choices.begin(), choices.end(), text) != choices.end();
  };
  std::string lower = lowered(word);
  std::replace_if(
      lower.begin(), lower.end(), [](char c) { return c == '_' || c == ' '; }, '-');
  if (is_choice(lower)) return lower;
  for (const auto& [said, meant] : kOthers) {
    if (lower == said && is_choice(meant)) return std::string(meant);
  }
  return std::string(word);
}

/// Returns true if every part looks like a socket address. A path may itself contain a comma, so we split a value at
/// its commas only if this holds.
bool are_sockets(const std::vector<std::string_view>& parts) {
  return std::all_of(parts.begin(), parts.end(), [](std::string_view part) {
    return trimmed(part).empty() || part.find_first_of("/@:") != std::string_view::npos;
  });
}

/// Returns the text between the brackets of a list like `["a", "b"]`. Returns "" for anything else, such as `[::1]`.
std::string_view inside_brackets(std::string_view text) {
  if (text.size() <= 2 || text.front() != '[' || text.back() != ']') return {};
  const std::string_view inside = trimmed(text.substr(1, text.size() - 2));
  return !inside.empty() && is_in(inside.front(), "\"'") ? inside : std::string_view();
}

/// Splits a list written as `a, b`, `a b`, `"a","b"`, `["a", "b"]`, or with one element per line. A trailing comma is
/// allowed.
std::string split_list(const Setting& setting, std::string_view text, Words& words) {
  text = unquoted(text);
  if (const std::string_view inside = inside_brackets(text); !inside.empty()) text = inside;
  const bool sockets = setting.key == "haproxy.socket";
  const bool rules = setting.unit == kMemberRule;
  std::vector<std::string_view> parts = setting.unit == kFixedRouteUnit ? split_fixed_routes(text) : split(text, ',');
  if (sockets && text.find('/') != std::string_view::npos && !are_sockets(parts)) parts = {text};
  if (parts.size() > 1 && trimmed(parts.back()).empty()) parts.pop_back();
  for (std::string_view part : parts) {
    part = unquoted(part);
    if (part.empty()) return "has an empty element; write the elements with one comma between them";
    while (!part.empty()) {
      const bool has_spaces =
          sockets || setting.unit == kBackendAndRule || setting.unit == kFixedRouteUnit || (rules && is_tag_rule(part));
      const std::size_t size = std::min(part.find_first_of(has_spaces ? "\n" : " \t\r\n;"), part.size());
      const std::string_view word = unquoted(part.substr(0, size));
      if (!inside_brackets(word).empty()) return "has a list as an element; write one list";
      if (!word.empty()) words.emplace_back(word);
      part.remove_prefix(std::min(size + 1, part.size()));
    }
  }
  return {};
}

/// Parses a command that is written as a JSON array. The whole array may be wrapped in quotes.
bool read_command(std::string_view text, Words& words) {
  text = trimmed(text);
  std::string inner;
  JsonReader reader(text);
  if (!text.empty() && text.front() == '"' && reader.text(inner) && reader.at_end()) text = inner;
  return parse_json_strings(unquoted(text), words);
}

std::string tidy_tag(std::string_view word) {
  word = unquoted(word);
  const std::size_t equals = word.find('=');
  if (equals == std::string_view::npos) return std::string(word);
  return std::string(trimmed(word.substr(0, equals))) + "=" + std::string(unquoted(word.substr(equals + 1)));
}

std::string tidy_text(const Setting& setting, std::string_view word) {
  if (setting.secret) {
    // Strip only the trailing newline that a secret has when it was read from a file. Spaces and quotes may be part of
    // the secret.
    while (!word.empty() && is_in(word.back(), "\r\n")) word.remove_suffix(1);
    return std::string(word);
  }
  return meant_choice(setting.unit, unquoted(word));
}

std::string tidy_duration(std::string_view word) {
  word = unquoted(word);
  const bool is_plain = word.find_first_not_of("0123456789hms") == std::string_view::npos;
  const auto duration = is_plain && word != "0" ? std::nullopt : parse_duration(word);
  return duration ? duration_text(*duration) : std::string(word);
}

/// Returns an error message if a pasted character stands at an end of the word, or of a side of its NAME=VALUE. It
/// would silently make another name or path. Inside a text, and as a closing quote, such a character may be meant.
std::string check_ends(std::string_view word) {
  const std::string_view name = take_until(word, '=');
  for (std::string_view rest : {trimmed(name), trimmed(word)}) {
    if (rest.empty()) continue;
    Character c = take_character(rest);
    if (const std::string pasted = pasted_character_in(c.bytes); !pasted.empty()) return "has " + pasted;
    while (!rest.empty()) c = take_character(rest);
    if (is_invisible(c)) return "has " + pasted_character_in(c.bytes);
  }
  return {};
}

/// Returns true if the value seems to rely on shell expansion, as in `~/file`, `$HOME/file`, `web-${HOSTNAME}` or
/// `$(hostname)`.
bool has_shell_expansion(std::string_view word) {
  const bool begins = word.size() > 1 && word[0] == '$' && word[1] >= 'A' && word[1] <= 'Z';
  return begins || word.substr(0, 2) == "~/" || word.find("${") != std::string_view::npos ||
         word.find("$(") != std::string_view::npos;
}

std::string tidy_by_type(const Setting& setting, Words& words) {
  switch (setting.type) {
    case Type::kCommand: return {};
    case Type::kList: {
      // A flag or an element of a TOML list is exactly one option, whatever its value contains.
      if (setting.unit == kRouteOptionUnit) return {};
      const Words said = std::exchange(words, {});
      for (const std::string& word : said) {
        if (std::string wrong = split_list(setting, word, words); !wrong.empty()) {
          words = said;
          return wrong;
        }
      }
      return {};
    }
    case Type::kTags:
      if (setting.holds_variables) return check_variables(words);
      for (std::string& word : words) word = tidy_tag(word);
      return {};
    case Type::kServices: {
      const Words said = std::exchange(words, {});
      for (const std::string& word : said) {
        for (std::string& service : services_from_text(word)) words.push_back(std::move(service));
      }
      return {};
    }
    case Type::kChoice: words[0] = meant_choice(setting.unit, unquoted(words[0])); return {};
    case Type::kText: words[0] = tidy_text(setting, words[0]); return {};
    case Type::kDuration: words[0] = tidy_duration(words[0]); return {};
    case Type::kInteger: words[0] = whole_number(words[0]).value_or(std::string(unquoted(words[0]))); return {};
  }
  SHOAL_UNREACHABLE();
}

}  // namespace

std::optional<std::string> whole_number(std::string_view text) {
  std::string digits;
  for (const char c : unquoted(text)) {
    if (c != '_') digits += c;
  }
  if (!digits.empty() && digits[0] == '+') digits.erase(0, 1);
  const std::size_t point = digits.find('.');
  const bool has_power = digits.find_first_of("eE") != std::string::npos;
  // Reject a number like "10.000", in which the point could be a thousands separator.
  if (!has_power && point != std::string::npos && digits.size() - point == 4) return std::nullopt;
  double number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  constexpr double kExact = 9'007'199'254'740'992;  // A double represents every integer up to 2^53 exactly.
  if (error != std::errc{} || end != digits.data() + digits.size() || !(std::abs(number) < kExact)) return std::nullopt;
  if (number != std::floor(number)) return std::nullopt;
  return std::to_string(static_cast<std::int64_t>(number));
}

std::string words_from_text(const Setting& setting, std::string_view text, Words& words) {
  words.clear();
  switch (setting.type) {
    case Type::kText:
    case Type::kChoice:
    case Type::kDuration:
    case Type::kInteger: words.emplace_back(text); return {};
    case Type::kList:
      if (setting.unit != kRouteOptionUnit) return split_list(setting, text, words);
      words = route_options_from_text(text);
      return {};
    case Type::kTags:
      if (setting.holds_variables) {
        words = variables_from_text(text);
        return {};
      }
      for (const std::string_view part : split(unquoted(text), ',')) {
        words.emplace_back(tidy_tag(part));
        if (words.back().empty()) return "has an empty element; write the elements with one comma between them";
      }
      return {};
    case Type::kServices: words = services_from_text(text); return {};
    case Type::kCommand:
      if (read_command(text, words)) return {};
      words.assign(1, std::string(text));
      if (setting.key == "worker.before") {
        return R"(is not a JSON array of strings; write it as ["./manage.py", "migrate"], )"
               R"(or ["CMD-SHELL", "..."] for a shell)";
      }
      if (setting.key.starts_with("worker.") && setting.key != "worker.command") {
        return R"(is not a JSON array of strings; write it as ["./check", "{port}"], )"
               R"(or ["CMD-SHELL", "..."] for a shell)";
      }
      return "is not a JSON array of strings; write it as [\"./server\", \"--fd={fd}\"]";
  }
  SHOAL_UNREACHABLE();
}

std::string tidy_words(const Setting& setting, Words& words) {
  std::string wrong = tidy_by_type(setting, words);
  const bool is_verbatim =
      setting.type == Type::kCommand || setting.holds_variables || (setting.secret && setting.type == Type::kText);
  for (const std::string& word : words) {
    if (wrong.empty() && !is_verbatim) wrong = check_ends(word);
  }
  return wrong;
}

std::vector<std::string_view> warnings_about_words(const Setting& setting, const Words& words) {
  std::vector<std::string_view> warnings;
  // Neither shoal nor `docker --env-file` expands ~ or $VAR. The unexpanded text is often still a valid name or path,
  // so the mistake would go unnoticed without a warning.
  const auto is_unexpanded = [&setting](std::string_view word) {
    if (setting.holds_variables && word.starts_with("PATH=") && word.find("$PATH") != word.npos) return true;
    return setting.secret ? word.substr(0, 2) == "${" && word.back() == '}' : has_shell_expansion(word);
  };
  if (setting.type != Type::kCommand && setting.unit != kLinesUnit &&
      std::any_of(words.begin(), words.end(), is_unexpanded)) {
    warnings.emplace_back("is used literally: ~ and $ are not expanded; write the full value");
  }
  // Environment variables, flags and paths may contain arbitrary bytes, but our TOML and JSON output must be UTF-8.
  if (!std::all_of(words.begin(), words.end(), is_utf8)) {
    warnings.emplace_back(
        "is not UTF-8: its bytes are used as given, but cannot be printed exactly; write it in UTF-8");
  }
  return warnings;
}

}  // namespace shoal::config
