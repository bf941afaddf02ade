#include "route/option_table.h"

#include <algorithm>

#include "base/ascii.h"

namespace shoal::route {
namespace {

std::string parse_boolean(std::string_view text, std::string& value) {
  std::string word(text);
  std::transform(word.begin(), word.end(), word.begin(), ascii_lower);
  if (word == "true") value = word;
  return word == "true" || word == "false" ? "" : "is neither true nor false";
}

constexpr OptionSpec kRouteOptions[] = {
    {.name = kStripPrefix,
     .parse = &parse_boolean,
     .haproxy_lines = "# A map's value is the backend, followed by the prefix to strip.\n"
                      "http-request set-header X-Forwarded-Prefix %[var(txn.shoal_route),regsub(^[^/]*,)]"
                      " if { var(txn.shoal_route) -m sub / }\n"
                      R"(http-request set-path "%[var(txn.shoal_route),concat(|,txn.shoal_path),)"
                      R"(regsub('^[^/]*([^|]*)[|]\\1/?',/)]" if { var(txn.shoal_route) -m sub / })",
     .is_boolean = true,
     .tasks_must_agree = true},
};

}  // namespace

OptionTable option_table() { return kRouteOptions; }

const OptionSpec* find_option(std::string_view name) {
  for (const OptionSpec& option : kRouteOptions) {
    if (option.name == name) return &option;
  }
  return nullptr;
}

}  // namespace shoal::route
