// Encodes text as in a URL, so that it can stand in a route's name, in a map file and in a command to HAProxy.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace shoal::route {

/// Writes each byte as %XX, except for ASCII letters, digits and the characters in `plain_marks`.
[[nodiscard]] std::string percent_encoded(std::string_view text, std::string_view plain_marks = "-._~");
/// Returns nullopt if a percent sign is not followed by two hex digits.
[[nodiscard]] std::optional<std::string> percent_decoded(std::string_view text);
/// Is like percent_decoded(), but keeps a percent sign that begins no escape, as most web servers do.
[[nodiscard]] std::string leniently_decoded(std::string_view text);

}  // namespace shoal::route
