// Selects the lines of output that are shown to the operator when a worker (the user's server process) fails.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::admin {

/// Node.js prints about 20 lines of stack trace and properties after an error message, so the last 30 lines of its
/// output still include the message.
inline constexpr std::size_t kOutputLinesMax = 30;
inline constexpr std::size_t kOutputLineBytesMax = 240;

/// Returns the last lines of `text`, skipping empty lines and shoal's own log lines. Colour codes are removed, long
/// lines are truncated, and terminal control characters become "?".
[[nodiscard]] std::vector<std::string> last_output_lines(std::string_view text);

}  // namespace shoal::admin
