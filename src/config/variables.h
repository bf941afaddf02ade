// worker.env: the variables that the user gives to the worker. Their values may be secrets, so no message shows one.
#pragma once

#include <string>
#include <string_view>

#include "config/settings.h"

namespace shoal::config {

/// Splits the value of SHOAL_WORKER_ENV, which is a JSON array or `A=1,B=2`. A comma separates two variables only if a
/// name and `=` follow it, so `HOSTS=a,b` is one variable.
[[nodiscard]] Words variables_from_text(std::string_view text);

/// Returns what is wrong with these NAME=VALUE words, or an empty text.
[[nodiscard]] std::string check_variables(const Words& words);

/// Adds `stronger` to `words`. Each variable replaces an earlier one of the same name.
void merge_variables(const Words& stronger, Words& words);

/// Returns the words with "(secret)" in place of each value.
[[nodiscard]] Words without_values(const Words& words);

}  // namespace shoal::config
