// Letter case that does not depend on the locale, for protocols and settings.
#pragma once

namespace shoal {

/// A to Z as a to z; any other byte as it is.
[[nodiscard]] constexpr char ascii_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

}  // namespace shoal
