#include "config/joined_values.h"

#include <algorithm>
#include <vector>

#include "base/ascii.h"
#include "base/words.h"
#include "config/route_options.h"
#include "config/text.h"
#include "route/options.h"
#include "route/route.h"

namespace shoal::config {
namespace {

/// Returns each NAME in the value of `entry` that follows a separator and precedes "=".
std::vector<std::string_view> names_in_value(std::string_view entry) {
  const auto is_in_name = [](char c) { return is_ascii_letter(c) || is_ascii_digit(c) || c == '_' || c == '-'; };
  take_until(entry, '=');
  std::vector<std::string_view> names;
  for (std::size_t at = entry.find_first_of(" \t\n;,"); at < entry.size();
       at = entry.find_first_of(" \t\n;,", at + 1)) {
    const std::string_view rest = entry.substr(at + 1);
    const std::string_view name(rest.begin(), std::find_if_not(rest.begin(), rest.end(), is_in_name));
    if (!name.empty() && is_ascii_letter(name[0]) && rest.substr(name.size()).starts_with('=')) names.push_back(name);
  }
  return names;
}

/// Returns the option of which `name` is probably a misspelling. In a cookie, `path` is not one of `auth`.
std::string_view misspelt_option(std::string_view name) {
  constexpr std::size_t kShortNameMax = 6;
  for (const route::OptionSpec& option : route::option_table()) {
    const std::size_t slips_max = option.name.size() <= kShortNameMax ? 1 : 2;
    const bool is_reordered = std::is_permutation(name.begin(), name.end(), option.name.begin(), option.name.end());
    if (option.is_internal || name.size() > option.name.size() + slips_max) continue;
    if (is_reordered || edit_distance(name, option.name) <= slips_max) return option.name;
  }
  return {};
}

/// Arguments and connection strings, such as "host=db user=app", are in lower case, and variables are not.
bool is_like_variable(std::string_view name) {
  return std::none_of(name.begin(), name.end(), [](char c) { return (c >= 'a' && c <= 'z') || c == '-'; });
}

bool is_protection(std::string_view option) { return option == route::kAuth || option == route::kAllow; }

/// Looks for text such as "response_header=X-A: 1,app.test/open allow=off". It is split before `allow`, so the route
/// becomes a part of the header, and `allow` applies to all routes.
JoinedValues find_swallowed_route(std::string_view text, const Words& words) {
  for (std::size_t i = 1; i < words.size(); ++i) {
    const std::string_view before = words[i - 1];
    const std::size_t separator = before.find_last_of(",;");
    if (separator == std::string_view::npos || separator < before.find('=')) continue;
    const std::string_view last = trimmed(before.substr(separator + 1));
    const std::string_view option = std::string_view(words[i]).substr(0, words[i].find('='));
    const bool is_split_at_space = text.find(std::string(last).append(" ").append(option)) != std::string_view::npos;
    // These options take lists of addresses and of hosts, which look like routes.
    const bool is_list = before.find("allow=") != before.npos || before.find("redirect_from=") != before.npos;
    std::string route;
    if (!is_split_at_space || is_list || last.find_first_of("./") == last.npos) continue;
    if (!route::parse_route(last, route).empty()) continue;
    return {
        "has a route inside the value of an option, so the next option applies to all routes; write one option on "
        "each line, or a JSON array",
        is_protection(option)};
  }
  return {};
}

JoinedValues find_misspelt_option(const Words& words) {
  for (const std::string& word : words) {
    for (const std::string_view name : names_in_value(word)) {
      const std::string_view meant = misspelt_option(name);
      if (meant.empty()) continue;
      // A longer name, such as `oauth`, may well belong to the value.
      return {"has a misspelling of the option " + std::string(meant) +
                  " inside the value of another; correct it, or write a JSON array if it belongs to that value",
              is_protection(meant) && name.size() <= meant.size()};
    }
  }
  return {};
}

}  // namespace

JoinedValues find_joined_values(const Setting& setting, std::string_view text, const Words& words) {
  if (unquoted(text).starts_with('[')) return {};
  if (setting.unit == kRouteOptionUnit) {
    JoinedValues found = find_swallowed_route(text, words);
    return found.text.empty() ? find_misspelt_option(words) : found;
  }
  if (setting.key != "node.tags" && setting.key != "worker.env") return {};
  for (const std::string& word : words) {
    for (const std::string_view name : names_in_value(word)) {
      if (setting.holds_variables && !is_like_variable(name)) continue;
      return {std::string("has NAME=VALUE inside another value; separate the entries with commas") +
              (setting.holds_variables ? ", or write a JSON array if it belongs to that value" : "")};
    }
  }
  return {};
}

}  // namespace shoal::config
