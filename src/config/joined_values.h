// Notices a variable in which several entries have probably become one, as in SHOAL_TAG='version=v2 zone=a'. Such a
// value is valid, so it gets only a warning.
#pragma once

#include <string>
#include <string_view>

#include "config/settings.h"

namespace shoal::config {

/// Returns the warning, or an empty string. `words` are the entries into which the variable's `text` was split. The
/// warning shows no part of a value, which may be secret.
[[nodiscard]] std::string warning_about_joined_values(const Setting& setting, std::string_view text,
                                                      const Words& words);

}  // namespace shoal::config
