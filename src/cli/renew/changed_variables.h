// Compares the variables of a running shoal with those that its systemd unit gives to the reload command. systemd reads
// the unit's EnvironmentFile anew for each command, so a difference is a change that the running process lacks.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/variables.h"

namespace shoal::cli {

/// Returns the entries of `unit` that `running` lacks or has with another value. Variables that systemd or a shell sets
/// by itself do not count.
[[nodiscard]] std::vector<std::string> changed_variables(Variables running, Variables unit);
/// Returns the names that only `running` has. They were removed from the unit, or else a wrapper has added them.
[[nodiscard]] std::vector<std::string> missing_variables(Variables running, Variables unit);

/// If `text` refers to a variable as `env NAME`, `$NAME` or `${NAME}`, this replaces its value in the text by `$NAME`.
/// Messages about settings quote values, and so do HAProxy's alerts after it has expanded a variable.
[[nodiscard]] std::string without_variable_values(std::string text, Variables variables);

}  // namespace shoal::cli
