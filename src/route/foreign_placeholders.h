// Finds the placeholders of other proxies in a route's options. People copy them from their old configuration, but
// shoal sends a value as it is written.
#pragma once

#include <string>
#include <string_view>

namespace shoal::route {

/// Returns the first placeholder in the style of Caddy ({host}), nginx ($host), HAProxy (%[src]) or Apache
/// (%{HTTP_HOST}), or an empty string.
[[nodiscard]] std::string_view foreign_placeholder_in(std::string_view text);

struct PlaceholderNote {
  std::string fault;  // This names the header and the placeholder, but not the whole value, which may be a secret.
  std::string fix;
};
/// Checks one value of the option `name`. The note is empty unless the value is a header that has a placeholder.
[[nodiscard]] PlaceholderNote placeholder_note(std::string_view name, std::string_view value);

}  // namespace shoal::route
