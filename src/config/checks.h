// The settings of ready and health checks, which [worker] and each [[task.service]] have alike: port, Host header,
// expected statuses, command. Each reader gives what is wrong, empty when all is well.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "config/settings.h"

namespace shoal::config {

/// The unit of a list of statuses, which may be numbers in a file.
inline constexpr std::string_view kStatusesUnit = "STATUS[-STATUS]";

/// `field`: port, host, status or command. Port and host are one word.
[[nodiscard]] std::string read_check(std::string_view field, const Words& words, Check& out);

struct CheckProblem {
  std::string key;  // Of the setting that is to blame.
  std::string text;
  bool is_error = true;  // Else a warning, for a value that somebody has given.
};
/// What the checks of a task may not combine. Also makes `tcp` of a service whose socket is passed `queue`.
[[nodiscard]] std::vector<CheckProblem> settle_checks(Config& config);

}  // namespace shoal::config
