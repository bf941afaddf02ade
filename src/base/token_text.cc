#include "base/token_text.h"

#include <algorithm>

#include "base/ascii.h"

namespace shoal {

std::string without_tokens(std::string_view text) {
  // So few characters may be the end of an ordinary name, and are not yet secret.
  constexpr std::ptrdiff_t kTokenSizeMin = 24;
  const auto is_base64 = [](char c) { return is_ascii_letter(c) || is_ascii_digit(c) || c == '-' || c == '_'; };
  std::string out;
  for (std::size_t at = text.find(kTokenPrefix); at != std::string_view::npos; at = text.find(kTokenPrefix)) {
    out.append(text.substr(0, at + kTokenPrefix.size()));
    text.remove_prefix(at + kTokenPrefix.size());
    const std::ptrdiff_t size = std::find_if_not(text.begin(), text.end(), is_base64) - text.begin();
    // The first byte of a token's message is always the same, so its base64 begins with a C.
    if (size < kTokenSizeMin || text[0] != 'C') continue;
    out.append("...");
    text.remove_prefix(static_cast<std::size_t>(size));
  }
  return out.append(text);
}

}  // namespace shoal
