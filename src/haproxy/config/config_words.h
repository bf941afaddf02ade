// One line of haproxy.cfg as words: quotes, escapes, comments and variables (section 2 of HAProxy's manual).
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
  std::optional<std::string> value;  // Nothing: not set.
  bool is_certain = true;
  bool was_read = false;
};

/// The environment while the files are read.
struct ConfigVariables {
  static constexpr std::size_t kMaxExpandedBytes = std::size_t{4} << 20U;

  std::map<std::string, ConfigVariable, std::less<>> by_name;
  bool others_are_unset = true;                // False: nothing is known of those that are not listed.
  std::size_t bytes_left = kMaxExpandedBytes;  // For all expansions: `setenv A "$A$A"` doubles with each line.

  // Whether "${NAME[*]}" is no word at all, instead of an empty one that ends the line.
  bool skips_unset_list = true;  // Since 2.9.
  bool skips_empty_list = true;  // Since 3.3.

  /// Adds the variable if it is not listed.
  ConfigVariable& entry(std::string_view name);
  /// As entry(), and notes that something depends on it.
  const ConfigVariable& read(std::string_view name);
};

struct ConfigWords {
  static constexpr std::size_t kMaxWords = 256;  // HAProxy's own limit is 64.

  std::vector<std::string> words;  // May have empty ones.
  bool is_certain = true;
};

/// `line` is without its line feed. What HAProxy would refuse, such as an open quote, is read as far as it goes.
[[nodiscard]] ConfigWords split_config_line(std::string_view line, ConfigVariables& variables);

}  // namespace shoal::haproxy
