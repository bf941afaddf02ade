// Picks the lines of a worker's output that an operator is shown after it has failed.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::admin {

/// Node prints about 20 lines of stack and properties below the message of an error.
inline constexpr std::size_t kOutputLinesMax = 30;
inline constexpr std::size_t kOutputLineBytesMax = 240;

/// Returns the last lines of `text`, without empty lines and those of shoal's own log. Colours are removed, a long line
/// is cut, and each character that could steer a terminal becomes "?".
[[nodiscard]] std::vector<std::string> last_output_lines(std::string_view text);

}  // namespace shoal::admin
