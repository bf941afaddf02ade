// The table of the options that a route may have. An option is one row in option_table.cc. The row makes it a key of a
// task's services and a word in proxy.routes, carries it to every proxy, and puts its rules into haproxy.cfg.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace shoal::route {

/// Released versions know this option, so it has a form of its own in every stored and sent format.
inline constexpr std::string_view kStripPrefix = "strip_prefix";

struct OptionSpec {
  std::string_view name;  // It consists of small letters, digits and underscores.
  /// Checks what a user has written, and returns what is wrong, or nothing. `value` gets the text for HAProxy, or stays
  /// empty if the option is off. A proxy parses that text again, so the function has to accept its own result.
  std::string (*parse)(std::string_view text, std::string& value) = nullptr;
  /// Every backend of `shoal proxy` gets these lines. If the request's route has the option, its value is in the
  /// variable txn.shoal_option_NAME. So a value never becomes configuration, and changes without a reload.
  std::string_view haproxy_lines{};
  bool is_boolean = false;  // TOML may give it as true or false without quotes.
  /// The option changes requests in a way that the worker has to expect. A task is therefore refused while the other
  /// tasks of its backend have another value.
  bool tasks_must_agree = false;
};

using OptionTable = std::span<const OptionSpec>;

[[nodiscard]] OptionTable option_table();
/// Returns null if there is no such option.
[[nodiscard]] const OptionSpec* find_option(std::string_view name);

}  // namespace shoal::route
