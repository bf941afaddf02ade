// Closes a backend whose custom lines HAProxy can no longer load, for example because a file that they name is gone.
// Leaving out just the line at fault could admit clients that it kept out, so the whole backend answers 503 instead,
// and HAProxy can start for the other services.
#pragma once

#include <string>
#include <string_view>

#include "proxy/proxy_config.h"

namespace shoal::proxy {

/// This comment takes the place of a closed backend's lines, and follows a line that park_listener() has changed.
inline constexpr std::string_view kClosedComment = "#shoal_closed";

/// Changes `lines` so that the backend serves no request. Returns false if the backend has no lines of its own.
[[nodiscard]] bool close_backend(Lines& lines, std::string_view backend);

/// The generated configuration stores lines_mark() in this variable, so HAProxy can be asked which lines it has loaded.
inline constexpr std::string_view kLinesVariable = "proc.shoal_lines";
/// Returns a word that identifies the lines.
[[nodiscard]] std::string lines_mark(const Lines& lines);
/// Returns the line of the `global` section that sets the variable.
[[nodiscard]] std::string lines_mark_line(const Lines& lines);
/// Returns true if close_backend() or park_listener() has changed the lines with this mark.
[[nodiscard]] bool marks_closed_backend(std::string_view mark);

}  // namespace shoal::proxy
