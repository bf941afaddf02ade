// Formats the message that the log and the status show when a readiness or health check command fails.
#pragma once

#include <string>
#include <string_view>

namespace shoal::task {

/// Returns `what`, followed by the command's output as one line of valid UTF-8.
[[nodiscard]] std::string check_failure(std::string what, std::string_view output);

}  // namespace shoal::task
