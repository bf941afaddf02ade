// Parses, combines and converts the values of route options. The rows of option_table.cc refer to these functions, and
// OptionSpec describes what each kind of function does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "route/option_table.h"

namespace shoal::route {

/// `allow` has this value if two tasks admit no client in common.
inline constexpr std::string_view kNobody = "nobody";
/// The option `maintenance` has this value if the operator has given no message.
inline constexpr std::string_view kDefaultMaintenanceMessage = "This service is down for maintenance.";

[[nodiscard]] std::string parse_boolean(std::string_view text, std::string& value);
[[nodiscard]] std::string parse_stripped_path(std::string_view text, std::string& value);
[[nodiscard]] std::string parse_match(std::string_view text, std::string& value);
/// Parses "NAME: VALUE" into "name:VALUE".
[[nodiscard]] std::string parse_header_condition(std::string_view text, std::string& value);
/// Parses "NAME: VALUE", "+NAME: VALUE" or "NAME:" into the same without the space after the colon.
[[nodiscard]] std::string parse_header_change(std::string_view text, std::string& value);
[[nodiscard]] std::string parse_redirect_host(std::string_view text, std::string& value);
[[nodiscard]] std::string parse_redirect_status(std::string_view text, std::string& value);
[[nodiscard]] std::string parse_range(std::string_view text, std::string& value);
[[nodiscard]] std::string parse_message(std::string_view text, std::string& value);
[[nodiscard]] std::string parse_size(std::string_view text, std::string& value);
[[nodiscard]] std::string parse_auth_name(std::string_view text, std::string& value);
[[nodiscard]] std::string parse_timeout(std::string_view text, std::string& value);
/// Parses a number of requests for each second or minute into the form "5/s" or "5/m".
[[nodiscard]] std::string parse_rate(std::string_view text, std::string& value);
/// Parses "*", or an origin into the form in which browsers send it.
[[nodiscard]] std::string parse_origin(std::string_view text, std::string& value);

/// Returns the number of bytes in a size such as "500K" or "2G".
[[nodiscard]] std::optional<std::uint64_t> bytes_of(std::string_view text);
[[nodiscard]] bool is_header_name(std::string_view text);

[[nodiscard]] Values all_of_both(const Values& one, const Values& other);
/// Returns the address ranges that are in both lists, or kNobody.
[[nodiscard]] Values common_ranges(const Values& one, const Values& other);
[[nodiscard]] Values smaller_size(const Values& one, const Values& other);

[[nodiscard]] std::string message_as_html(const Values& values);
[[nodiscard]] std::string size_in_bytes(const Values& values);
/// Returns ":a:b:" for the names a and b, so that a rule can look for a whole name.
[[nodiscard]] std::string names_between_colons(const Values& values);
[[nodiscard]] std::string timeout_in_milliseconds(const Values& values);

}  // namespace shoal::route
