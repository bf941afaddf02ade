// Writes a command's data to stdout, and its errors and warnings to stderr. Every int return value is an exit code.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "cli/outcome.h"
#include "config/load.h"

namespace shoal::app {

/// Returns 69 if the write fails (full disk, closed pipe), so that truncated output is not mistaken for success.
[[nodiscard]] int print_exactly(const std::string& text);
/// Prints `raw` with control characters escaped, because text from another process may contain them. Newlines and tabs
/// are kept, and so is ESC, for our own colour codes. That is safe because untrusted text has passed through
/// plain_text() or JSON encoding, which never output ESC.
[[nodiscard]] int print(const std::string& raw);
[[nodiscard]] int print_outcome(const cli::Outcome& outcome);

/// `kind` is a prefix such as "warning: ", or empty.
void print_problem(const char* kind, const std::string& text);
void print_errors(const std::vector<std::string>& errors);
void print_warnings(const config::Loaded& loaded);
/// Prints the errors in the settings.
[[nodiscard]] int fail_with(const config::Loaded& loaded);
[[nodiscard]] int fail_with(const Error& error);

/// Returns true if stdout is a terminal that shows colours, and NO_COLOR (https://no-color.org) is not set.
[[nodiscard]] bool shows_colours();

}  // namespace shoal::app
