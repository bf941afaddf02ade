// Recognises the text of a token (trust/token.h), so that one in a wrong place is neither used nor shown.
#pragma once

#include <string>
#include <string_view>

namespace shoal {

inline constexpr std::string_view kTokenPrefix = "shoal1_";

/// Returns `text` with only the prefix of each token.
[[nodiscard]] std::string without_tokens(std::string_view text);
[[nodiscard]] inline bool has_token(std::string_view text) { return without_tokens(text) != text; }

}  // namespace shoal
