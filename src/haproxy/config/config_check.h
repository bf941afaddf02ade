// These functions build the command line of `haproxy -c`, and read what it prints.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/config/config_reader.h"

namespace shoal::haproxy {

/// A ConfigCheck describes one run of `haproxy -c`.
struct ConfigCheck {
  std::string program;
  std::vector<std::string> files{};
  std::string directory{};                // HAProxy changes into it first, unless it is empty.
  std::vector<std::string> variables{};   // Each NAME=VALUE is added to the environment.
  bool ignores_unresolved_names = false;  // The servers' host names need not resolve where the check runs.

  [[nodiscard]] std::vector<std::string> argv() const;
};

/// Returns those of a running HAProxy's variables that a check of these files needs, and can safely be given.
[[nodiscard]] std::vector<std::string> variables_for_check(std::span<const ConfigFile> files,
                                                           std::span<const std::string> all);

/// Returns the line of `text` that the first alert names as "FILE:NUMBER", or nothing if it names none.
[[nodiscard]] std::string_view line_named_in(std::string_view output, const std::string& file, std::string_view text);

[[nodiscard]] std::vector<std::string> warnings_and_alerts(const std::string& output);

/// Returns each message of `after` that `before` lacks, once. Digits are not compared, because line numbers and the pid
/// differ between two runs.
[[nodiscard]] std::vector<std::string> new_messages(std::span<const std::string> before,
                                                    std::span<const std::string> after);

}  // namespace shoal::haproxy
