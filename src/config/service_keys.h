// The table of the keys that one service in task.service may have. The readers of flags, variables and the file all
// use it, and so does `shoal config print`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"

namespace shoal::config {

struct ServiceKey {
  /// The form says how the value is written in TOML. In a flag or a variable, every value is text.
  enum class Form : std::uint8_t {
    kText,
    kNumber,
    kBoolean,
    kList,  // In a flag, the key may also be repeated.
    kBooleanOrList,
    kStatuses,  // This list may hold numbers.
    kCommand,
  };

  std::string_view name;
  /// Stores the value in the service. Returns what is wrong, or nothing.
  std::string (*read)(std::string_view key, std::string_view text, Service& out) = nullptr;
  Form form = Form::kText;
  bool has_whole_message = false;  // Otherwise the caller puts `KEY = "VALUE"` before what `read` returns.
  bool needs_backends = false;     // The key is read last, when the service's backends are known.

  [[nodiscard]] bool takes_boolean() const { return form == Form::kBoolean || form == Form::kBooleanOrList; }
  [[nodiscard]] bool takes_list() const { return form == Form::kList || form == Form::kBooleanOrList; }
};

/// Returns all keys, in the order in which they are printed.
[[nodiscard]] std::vector<ServiceKey> service_keys();
[[nodiscard]] std::optional<ServiceKey> find_service_key(std::string_view name);
/// Returns the key that a misspelt name probably means, or nothing.
[[nodiscard]] std::string_view nearest_service_key(std::string_view name);

}  // namespace shoal::config
