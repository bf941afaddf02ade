// All sources together: default < file < environment < flag, then checks that look at several settings at once.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "config/config.h"
#include "config/settings.h"

namespace shoal::config {

struct Sources {
  std::string file_name;                 // Empty: no file.
  std::optional<std::string> file_text;  // Its bytes. Not set while file_name is: it could not be read.
  std::string file_error;                // Why it could not be read.
  std::span<const std::string> environment;
  std::span<const Given> flags;
  std::span<const Given> implied;        // A token stands for these values. Every other source wins over them.
  std::optional<Role> role;  // The subcommand; not set: the file's or the environment's.
  bool role_needed = true;   // False for `config check` and `config print`.
  bool is_root = false;      // For the default of proxy.dir.
  bool is_local = false;     // The default of node.local.
  std::string hostname;      // For the default node name.
  std::string random_hex;    // Likewise: 5 hex digits, other ones at each start.
};

struct Loaded {
  /// Only to be used when `errors` is empty.
  Config config;
  /// One for each setting of the table that has a value, in the table's order, and one for each backend with options.
  std::vector<Given> values;
  /// What follows from other values. Not in the settings file that is printed: there it would stay as it is.
  std::vector<Given> derived;
  /// All that is wrong, up to kProblemsMax. Any error: exit code 78 before anything starts.
  std::vector<Problem> errors;
  std::vector<Problem> warnings;  // The same texts as config.warnings.
  bool is_file_empty = false;     // There is a file, and it sets nothing.
  bool is_file_spent = false;     // The file was a pipe, so it cannot be read again. That is an error.

  /// Among `values`; null if it has none.
  [[nodiscard]] const Given* value_of(std::string_view key) const;
  /// Its value is not a default.
  [[nodiscard]] bool is_given(std::string_view key) const;
  /// An error about that setting, with its value and its place if it has one.
  void refuse(std::string_view key, std::string_view what);
  /// Nothing unless the setting has a value.
  void warn(std::string_view key, std::string_view what);
};

[[nodiscard]] Loaded load(const Sources& sources);

}  // namespace shoal::config
