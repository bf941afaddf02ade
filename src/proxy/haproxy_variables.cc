#include "proxy/haproxy_variables.h"

#include <algorithm>

#include "base/words.h"
#include "haproxy/words.h"

namespace shoal::proxy {
namespace {

constexpr std::string_view kLegoVariablePrefix = "LEGO_";
constexpr std::string_view kVariableNameLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";

bool is_common_variable(std::string_view name) {
  constexpr std::string_view kNames =
      "PATH HOME TMPDIR TZ TZDIR LANG LANGUAGE LOCPATH GLIBC_TUNABLES RES_OPTIONS LOCALDOMAIN JOURNAL_STREAM BIND_IPV6 "
      "ASAN_OPTIONS LSAN_OPTIONS UBSAN_OPTIONS";
  for (std::string_view prefixes = "LC_ LD_ MALLOC_ OPENSSL_ SSL_CERT_ LUA_ HAPROXY_"; !prefixes.empty();) {
    if (name.starts_with(take_word(prefixes))) return true;
  }
  return haproxy::is_one_of(name, kNames);
}

/// Returns true if `name` is a whole word in `text`, and directly follows `lead`.
bool has_variable_name(std::string_view text, std::string_view lead, std::string_view name) {
  const auto is_letter_at = [text](std::size_t at) {
    return at < text.size() && kVariableNameLetters.find(text[at]) != std::string_view::npos;
  };
  for (std::size_t at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1)) {
    const bool is_word = (at == 0 || !is_letter_at(at - 1)) && !is_letter_at(at + name.size());
    if (is_word && text.substr(0, at).ends_with(lead)) return true;
  }
  return false;
}

bool lines_use_variable(const Lines& lines, std::string_view name) {
  for (const auto& [place, text] : lines) {
    for (std::string_view rest = text; !rest.empty();) {
      const std::string_view line = take_until(rest, '\n');
      if (std::string_view words = line; take_word(words).starts_with('#')) continue;
      for (const std::string_view lead : {"$", "${", "env(", "defined("}) {
        if (has_variable_name(line, lead, name)) return true;
      }
    }
  }
  return false;
}

}  // namespace

std::vector<std::string> variables_to_withhold(std::span<const std::string_view> environment, bool has_dns_provider,
                                               std::span<const Lines> all_lines) {
  std::vector<std::string> withheld;
  for (const std::string_view variable : environment) {
    const std::string_view name = variable.substr(0, variable.find('='));
    bool is_needed = !has_dns_provider || is_common_variable(name) || name.empty();
    for (const Lines& lines : all_lines) {
      for (const auto& [place, text] : lines) is_needed = is_needed || has_variable_name(text, "", name);
    }
    if (!is_needed || name.starts_with(kLegoVariablePrefix)) withheld.emplace_back(name);
  }
  return withheld;
}

std::string withheld_variable_fault(const Lines& lines, std::span<const std::string> withheld) {
  for (const std::string& name : withheld) {
    if (!lines_use_variable(lines, name)) continue;
    return "they use the variable " + name +
           (name.starts_with(kLegoVariablePrefix)
                ? ", which only lego gets; give the value another name"
                : ", which HAProxy was started without because acme.dns is set; stop the proxy and start it again");
  }
  return {};
}

}  // namespace shoal::proxy
