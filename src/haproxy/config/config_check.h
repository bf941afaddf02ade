// Builds the command line for `haproxy -c` and parses its output.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/config/config_reader.h"

namespace shoal::haproxy {

struct ConfigCheck {
  std::string program;
  std::vector<std::string> files{};
  std::string directory{};                // If set, this becomes HAProxy's working directory.
  std::vector<std::string> variables{};   // Each NAME=VALUE is added to the environment.
  bool ignores_unresolved_names = false;  // If true, a server's host name that does not resolve is not an error.

  [[nodiscard]] std::vector<std::string> argv() const;
};

/// Returns the environment variables that `files` refer to, for `haproxy -c`. `all` is the environment of the running
/// HAProxy. Variables that can load code (such as LD_PRELOAD) or that hold a HAProxy master's state are left out.
[[nodiscard]] std::vector<std::string> variables_for_check(std::span<const ConfigFile> files,
                                                           std::span<const std::string> all);

/// Returns the configuration line that the first alert in `output` refers to as "FILE:NUMBER", or an empty string.
/// `text` is the content of `file`.
[[nodiscard]] std::string_view line_named_in(std::string_view output, const std::string& file, std::string_view text);
/// Returns the name of the `backend` or `listen` section of `text` that contains `line`, or an empty string if the
/// line is in another kind of section. REQUIRES: `line` is empty, or points into `text`.
[[nodiscard]] std::string backend_around(std::string_view text, std::string_view line);
/// Returns true if the line begins a section. It then sets `backend` to the section's name, or clears it if the section
/// is of another kind.
bool follow_backends(std::string_view line, std::string_view& backend);

[[nodiscard]] std::vector<std::string> warnings_and_alerts(const std::string& output);

/// Returns the messages that are in `after` but not in `before`, without duplicates. The comparison ignores digits,
/// because line numbers and the pid differ between runs.
[[nodiscard]] std::vector<std::string> new_messages(std::span<const std::string> before,
                                                    std::span<const std::string> after);

}  // namespace shoal::haproxy
