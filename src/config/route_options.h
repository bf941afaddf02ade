// Parses route options as users write them: in task.route_option, in a service, and in an entry of proxy.routes. Each
// function that returns a string returns an error message, or "" on success.
#pragma once

#include <string>
#include <string_view>

#include "config/settings.h"

namespace shoal::config {

inline constexpr std::string_view kRouteOptionUnit = "[ROUTE ]NAME=VALUE";

/// Splits the text of a variable into options. It is a JSON array, or has one option on each line. A comma, semicolon
/// or space also ends an option if an option's name and "=" follow it.
[[nodiscard]] Words route_options_from_text(std::string_view text);
/// Adds the options in `stronger` to `words`, replacing only those that have the same name. A flag that sets a timeout
/// must not remove the password that the file demands.
void merge_route_options(const Words& stronger, Words& words);
/// Applies the service's `written_options` to its `written_routes`, and sets its `routes` and `route_options`.
[[nodiscard]] std::string settle_routes(Service& service);
/// Parses the options that follow the backend in an entry of proxy.routes. Each is "strip" or NAME=VALUE, where the
/// value may be in quotes. Inside them, that quote is written twice.
[[nodiscard]] std::string read_fixed_options(std::string_view words, route::Options& out);
/// Splits the text of proxy.routes at the commas and line ends that separate its entries. A comma in an option's value
/// is no separator.
[[nodiscard]] std::vector<std::string_view> split_fixed_routes(std::string_view text);

/// This is the settings table's callback (Setting::apply) for task.route_option.
[[nodiscard]] std::string set_route_options(const Setting& setting, const Words& words, const Destination& to);

}  // namespace shoal::config
