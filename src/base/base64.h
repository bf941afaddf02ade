// Base64 with the standard alphabet and padding (RFC 4648 section 4), for keys. Strict: no spaces, no missing padding,
// no bits set that the padding says are not there, so each value has one spelling.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace shoal {

[[nodiscard]] constexpr std::size_t base64_size(std::size_t bytes) { return (bytes + 2) / 3 * 4; }

void base64_encode(ByteWriter& out, Bytes bytes);
[[nodiscard]] std::string base64_text(Bytes bytes);

/// Returns the encoding for URLs (RFC 4648 section 5), without padding.
[[nodiscard]] std::string base64url_text(Bytes bytes);

/// How many bytes were written to `out`; nothing when `text` is not base64 or does not fit: then `out` may hold a part.
[[nodiscard]] std::optional<std::size_t> base64_decode(std::string_view text, MutableBytes out);

/// Decodes a gossip key as serf does. Unlike base64_decode(), this ignores the unused bits of the last letter.
[[nodiscard]] std::optional<std::size_t> base64_decode_key(std::string_view text, MutableBytes out);

/// Decodes the result of base64url_text().
[[nodiscard]] std::optional<std::size_t> base64url_decode(std::string_view text, MutableBytes out);

}  // namespace shoal
