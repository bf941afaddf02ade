#include "config/joined_values.h"

#include <algorithm>
#include <vector>

#include "base/ascii.h"
#include "base/words.h"
#include "config/route_options.h"
#include "config/text.h"
#include "route/options.h"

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

}  // namespace

std::string warning_about_joined_values(const Setting& setting, std::string_view text, const Words& words) {
  const bool has_options = setting.unit == kRouteOptionUnit;
  const bool has_pairs = setting.key == "node.tags" || setting.key == "worker.env";
  if ((!has_options && !has_pairs) || unquoted(text).starts_with('[')) return {};
  for (const std::string& word : words) {
    for (const std::string_view name : names_in_value(word)) {
      if (const std::string_view meant = has_options ? misspelt_option(name) : ""; !meant.empty()) {
        return "has a misspelling of the option " + std::string(meant) +
               " inside the value of another; correct it, or write a JSON array if it belongs to that value";
      }
      if (has_pairs && (!setting.holds_variables || is_like_variable(name))) {
        return std::string("has NAME=VALUE inside another value; separate the entries with commas") +
               (setting.holds_variables ? ", or write a JSON array if it belongs to that value" : "");
      }
    }
  }
  return {};
}

}  // namespace shoal::config
