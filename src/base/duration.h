// Parses and formats human-readable durations.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace shoal {

/// Parses a duration such as "500ms", "30s", "1m30s" or "2h". The units are d, h, m, s and ms, and each may appear
/// once, in that order. Variants such as "1m 30s", "30 sec", "1.5s", "1,5 Hours" and "0" are accepted too. The result
/// must be a whole number of milliseconds.
///
/// Returns nullopt for invalid input. That includes "30", which has no unit, and "1.500s", which means 1.5 s in some
/// locales and 1500 s in others.
[[nodiscard]] std::optional<Duration> duration_from_text(std::string_view text);
/// Formats a duration compactly, as in "1m30s". Fractions of a millisecond are dropped.
[[nodiscard]] std::string duration_text(Duration duration);

}  // namespace shoal
