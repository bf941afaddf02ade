#include "cli/renew/changed_variables.h"

#include <algorithm>
#include <array>
#include <cctype>

namespace shoal::cli {
namespace {

/// systemd derives the user's and the locale's variables from its own version and from the host, and either may have
/// changed since the unit's start.
bool may_be_from_unit(std::string_view name) {
  constexpr std::array<std::string_view, 9> kOfHost = {"USER",     "LOGNAME", "HOME",      "SHELL",   "LANG",
                                                       "LANGUAGE", "TERM",    "COLORTERM", "NO_COLOR"};
  return !is_variable_of_one_process(name) && !name.starts_with("LC_") &&
         std::find(kOfHost.begin(), kOfHost.end(), name) == kOfHost.end();
}

/// Returns where `word` next stands in `text` without being part of a longer name or number.
std::size_t find_whole(std::string_view text, std::string_view word, std::size_t from = 0) {
  const auto is_letter = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; };
  for (std::size_t at = text.find(word, from); at != std::string_view::npos; at = text.find(word, at + 1)) {
    const std::size_t end = at + word.size();
    const bool joins_before = at > 0 && is_letter(text[at - 1]) && is_letter(word.front());
    const bool joins_after = end < text.size() && is_letter(text[end]) && is_letter(word.back());
    if (!joins_before && !joins_after) return at;
  }
  return std::string_view::npos;
}

}  // namespace

std::vector<std::string> changed_variables(Variables running, Variables unit) {
  std::vector<std::string> out;
  for (const std::string& variable : unit) {
    const bool is_same = std::find(running.begin(), running.end(), variable) != running.end();
    if (!is_same && may_be_from_unit(variable_name(variable))) out.push_back(variable);
  }
  return out;
}

std::vector<std::string> missing_variables(Variables running, Variables unit) {
  std::vector<std::string> out;
  for (const std::string& variable : running) {
    const std::string_view name = variable_name(variable);
    const auto has_name = [name](const std::string& other) { return variable_name(other) == name; };
    if (may_be_from_unit(name) && std::none_of(unit.begin(), unit.end(), has_name)) out.emplace_back(name);
  }
  return out;
}

std::string without_variable_values(std::string text, Variables variables) {
  for (const std::string& variable : variables) {
    const std::string name(variable_name(variable));
    const std::string value = variable.substr(std::min(name.size() + 1, variable.size()));
    const auto is_named = [&](const char* before) { return find_whole(text, before + name) != std::string::npos; };
    if (value.empty() || !(is_named("env ") || is_named("$") || is_named("${"))) continue;
    // A long value is a secret even where HAProxy has joined it to other text.
    constexpr std::size_t kLongValue = 8;
    const auto find = [&](std::size_t from) {
      return value.size() >= kLongValue ? text.find(value, from) : find_whole(text, value, from);
    };
    for (std::size_t at = find(0); at != std::string::npos; at = find(at + name.size() + 1)) {
      text.replace(at, value.size(), "$" + name);
    }
  }
  return text;
}

}  // namespace shoal::cli
