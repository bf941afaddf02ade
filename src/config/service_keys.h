// Declares the table of the keys that a service in task.service may have. The parsers for flags, environment variables
// and the settings file all use this table, and so does `shoal config print`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"

namespace shoal::config {

struct ServiceKey {
  /// Form is the value's type in TOML. In a flag or an environment variable, every value is text.
  enum class Form : std::uint8_t {
    kText,
    kNumber,
    kBoolean,
    kList,  // In a flag, a list may also be given by repeating the key.
    kBooleanOrList,
    kStatuses,  // This is a list of HTTP statuses, written as numbers or strings.
    kCommand,
    // This is a route option's value, or a list of them. In a flag, a value with spaces is written as a JSON array.
    kOption,
  };

  std::string_view name;
  /// Parses the value into the service. Returns an error message, or "" on success.
  std::string (*read)(std::string_view key, std::string_view text, Service& out) = nullptr;
  Form form = Form::kText;
  bool has_whole_message = false;  // If this is false, the caller prefixes an error from `read` with `KEY = "VALUE"`.
  bool needs_backends = false;     // If this is true, the key is parsed last, when the service's backends are known.

  [[nodiscard]] bool takes_boolean() const { return form == Form::kBoolean || form == Form::kBooleanOrList; }
  [[nodiscard]] bool takes_list() const { return form == Form::kList || form == Form::kBooleanOrList; }
};

/// Returns all keys, in the order in which they are printed.
[[nodiscard]] std::vector<ServiceKey> service_keys();
[[nodiscard]] std::optional<ServiceKey> find_service_key(std::string_view name);
/// Returns the key that a misspelt name probably means, or "" if no key is similar.
[[nodiscard]] std::string_view nearest_service_key(std::string_view name);

}  // namespace shoal::config
