// Declares the options that a route can have. To add an option, add one row to the table in option_table.cc. Users can
// then give it in the settings task.service and proxy.routes, its value is sent to every proxy, and its rules appear in
// haproxy.cfg.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace shoal::route {

/// In files and on the wire, this option keeps the encoding that older shoal releases expect, such as the bare word
/// "strip" (see options.h). All other options are encoded as NAME=VALUE.
inline constexpr std::string_view kStripPrefix = "strip_prefix";

struct OptionSpec {
  std::string_view name;  // The name consists of lowercase letters, digits and underscores.
  /// Validates the user's `text`, and returns an error message, or an empty string on success. Sets `value` to the form
  /// that HAProxy gets, or leaves it empty if the option is off. Proxies validate `value` again, so the function must
  /// accept its own output.
  std::string (*parse)(std::string_view text, std::string& value) = nullptr;
  /// These lines apply to each backend that `shoal proxy` generates for a service. They read the option's value for the
  /// current request from the variable txn.shoal_option_NAME (strip_prefix uses txn.shoal_route). Values are never
  /// written into haproxy.cfg, so they can change without a reload.
  std::string_view haproxy_lines{};
  bool is_boolean = false;  // If true, the TOML settings may give the value as an unquoted boolean.
  /// If true, a task (an instance of the user's server) is rejected when other tasks of its backend serve the same
  /// route with a different value. Set this for options that change the requests that the servers receive.
  bool tasks_must_agree = false;
};

using OptionTable = std::span<const OptionSpec>;

[[nodiscard]] OptionTable option_table();
/// Returns null if there is no such option.
[[nodiscard]] const OptionSpec* find_option(std::string_view name);

}  // namespace shoal::route
