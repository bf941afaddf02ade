// Extracts pids, error messages and paths from HAProxy's responses and output.
#pragma once

#include <sys/types.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::haproxy {

/// Removes the prefix, such as "[6]: " or "[info]: ", that a socket with `severity-output` puts before a message.
[[nodiscard]] std::string_view without_severity(std::string_view reply);

/// Returns N from the "Pid: N" line of `show info`, or 0 if that line has not fully arrived.
[[nodiscard]] pid_t pid_in_info(std::string_view text);

/// Returns HAProxy's first alert, or the first line if there is no alert. The alert's pid is removed, so that repeated
/// failures with the same cause compare equal.
[[nodiscard]] std::string reload_failure_in(std::string_view text);

/// Explains why an update of a map or certificate had no effect, by quoting the first reply that is not a success.
[[nodiscard]] std::string refused_change_in(std::span<const std::string> replies);

/// Splits HAProxy's semicolon-separated list of configuration files. Returns an empty list if any path is relative,
/// because we do not know HAProxy's working directory.
[[nodiscard]] std::vector<std::string> absolute_paths_in(std::string_view files);

}  // namespace shoal::haproxy
