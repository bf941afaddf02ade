// Parses and validates the settings of readiness and health checks: port, Host header, expected statuses and command.
// The [worker] table and each [[task.service]] table have the same settings.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "config/settings.h"

namespace shoal::config {

/// The help text shows this placeholder for a list of HTTP statuses. In TOML, such a list may hold numbers as well as
/// strings.
inline constexpr std::string_view kStatusesUnit = "STATUS[-STATUS]";

/// Parses the value of `field`, which is "port", "host", "status" or "command". For a port or a host, `words` has one
/// element. Returns an error message, or "" on success.
[[nodiscard]] std::string read_check(std::string_view field, const Words& words, Check& out);

/// Parses a command that runs beside the worker, such as a check. As in Docker's health checks, it may begin with CMD,
/// or with CMD-SHELL to run in a shell. `what` names the command in the error message, which is "" on success.
[[nodiscard]] std::string read_side_command(Words words, std::string_view what, std::vector<std::string>& out);

struct CheckProblem {
  std::string key;  // This is the key of the offending setting.
  std::string text;
  // If this is false, the problem is a warning, which is shown only if the user gave the setting.
  bool is_error = true;
};
/// Returns the conflicts among a task's check settings. With worker.socket = "pass", shoal keeps the listening socket
/// open, so connecting succeeds even if the worker hangs. In that case a service's `tcp` health check without a port of
/// its own is changed to a `queue` check, which watches the socket's accept queue.
[[nodiscard]] std::vector<CheckProblem> settle_checks(Config& config);

}  // namespace shoal::config
