// Computes HMAC-SHA256 (RFC 2104) over a list of parts.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>

#include "base/bytes.h"

namespace shoal::wire {

using Digest = std::array<std::uint8_t, 32>;
/// A Mac is the first half of a digest. RFC 2104, section 5, allows that truncation.
using Mac = std::array<std::uint8_t, 16>;

/// Each part is preceded by its length as four big-endian bytes, so two different lists never give the same input.
[[nodiscard]] Digest hmac(Bytes key, std::initializer_list<Bytes> parts);
[[nodiscard]] Mac mac(Bytes key, std::initializer_list<Bytes> parts);
/// Compares in constant time.
[[nodiscard]] bool is_same_mac(const Mac& expected, Bytes given);

}  // namespace shoal::wire
