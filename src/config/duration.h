// Parses the durations in settings and flags.
#pragma once

#include <optional>
#include <string_view>

#include "base/duration.h"
#include "config/text.h"

namespace shoal::config {

using shoal::duration_text;

/// Is like duration_from_text(), but ignores white space around the duration.
[[nodiscard]] inline std::optional<Duration> parse_duration(std::string_view text) {
  return duration_from_text(trimmed(text));
}

}  // namespace shoal::config
