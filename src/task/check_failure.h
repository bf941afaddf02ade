// This is the text that the log and the status show for a check command that has failed.
#pragma once

#include <string>
#include <string_view>

namespace shoal::task {

/// Returns `what`, followed by the command's output as one line of valid UTF-8.
[[nodiscard]] std::string check_failure(std::string what, std::string_view output);

}  // namespace shoal::task
