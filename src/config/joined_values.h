// Notices a variable in which several entries have probably become one, as in SHOAL_TAG='version=v2 zone=a'. Such a
// value is valid, so it gets only a warning, unless it may leave a route without its protection.
#pragma once

#include <string>
#include <string_view>

#include "config/settings.h"

namespace shoal::config {

struct JoinedValues {
  std::string text;  // This is empty if nothing is suspect. It shows no part of a value, which may be secret.
  bool is_unsafe = false;
};

/// `words` are the entries into which the variable's `text` was split.
[[nodiscard]] JoinedValues find_joined_values(const Setting& setting, std::string_view text, const Words& words);

}  // namespace shoal::config
