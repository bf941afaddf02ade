// Splits a haproxy.cfg line into words, handling quotes, escapes, comments and variables as section 2 of HAProxy's
// manual describes.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::haproxy {

[[nodiscard]] constexpr bool is_in_variable_name(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

struct ConfigVariable {
  std::optional<std::string> value;  // The value is nullopt if the variable is not set.
  bool is_certain = true;
  bool was_read = false;
};

/// Tracks HAProxy's environment variables while the configuration is parsed.
struct ConfigVariables {
  static constexpr std::size_t kMaxExpandedBytes = std::size_t{4} << 20U;

  std::map<std::string, ConfigVariable, std::less<>> by_name;
  // If true, variables missing from `by_name` are unset. If false, their values are unknown.
  bool others_are_unset = true;
  // All expansions share this budget, because repeating `setenv A "$A$A"` would use exponential memory.
  std::size_t bytes_left = kMaxExpandedBytes;

  // These flags say whether "${NAME[*]}" is skipped when the variable is unset or empty. Older HAProxy versions expand
  // it to an empty word instead, which ends the line.
  bool skips_unset_list = true;  // This is true since HAProxy 2.9.
  bool skips_empty_list = true;  // This is true since HAProxy 3.3.

  /// Returns the variable, adding it to `by_name` if it is missing.
  ConfigVariable& entry(std::string_view name);
  /// Returns entry(name) after setting its `was_read` flag.
  const ConfigVariable& read(std::string_view name);
};

struct ConfigWords {
  static constexpr std::size_t kMaxWords = 256;  // HAProxy allows only 64 words, so no valid line is cut short.

  std::vector<std::string> words;  // A word may be an empty string.
  bool is_certain = true;
};

/// `line` must not include its newline. Invalid syntax, such as an unclosed quote, is parsed on a best-effort basis.
[[nodiscard]] ConfigWords split_config_line(std::string_view line, ConfigVariables& variables);

}  // namespace shoal::haproxy
