// Writes a command's data to stdout, and its errors and warnings to stderr. The functions that return a number return
// an exit code.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/outcome.h"
#include "config/load.h"

namespace shoal::app {

/// Returns 69 if stdout cannot take the text (a full disk, a closed pipe), so that a cut answer does not look whole.
[[nodiscard]] int print_exactly(const std::string& text);
/// Escapes unsafe characters first, which JSON from an older shoal may contain. ESC stays, because colours need it, and
/// neither `plain_text` nor JSON lets one through.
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

/// Prints the outcome of `show` every two seconds, until it fails without any output, or stdout does.
[[nodiscard]] cli::Outcome print_repeatedly(cli::Format format, const std::function<cli::Outcome()>& show);

}  // namespace shoal::app
