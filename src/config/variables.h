// Parses worker.env, the environment variables for the user's server (the worker). Their values may be secrets, so they
// never appear in messages.
#pragma once

#include <string>
#include <string_view>

#include "config/settings.h"

namespace shoal::config {

/// Splits the value of SHOAL_WORKER_ENV, which is a JSON array or `A=1,B=2`. A comma separates two variables only if a
/// name and `=` follow it, so `HOSTS=a,b` is one variable.
[[nodiscard]] Words variables_from_text(std::string_view text);

/// Validates NAME=VALUE entries. Returns an error message, or "" on success.
[[nodiscard]] std::string check_variables(const Words& words);

/// Adds the variables in `stronger` to `words`, replacing any that have the same name.
void merge_variables(const Words& stronger, Words& words);

/// Returns the entries with each value replaced by "(secret)".
[[nodiscard]] Words without_values(const Words& words);

}  // namespace shoal::config
