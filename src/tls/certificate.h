// Parses one certificate, and says what the library cannot use in it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "tls/library.h"

namespace shoal::tls {

inline constexpr std::string_view kUsableKeys = "RSA or ECDSA (P-256, P-384, P-521)";

/// Whose it is decides which critical extensions it may have beyond those that the library knows.
enum class Origin : std::uint8_t {
  kTrusted,  // Name constraints, which the verdict enforces.
  kOwn,      // Any: the server checks this one.
  kServer,   // None: the library parses these by itself in a handshake.
};

/// Appends it to `list` and returns nothing, or returns the cause and the fix, as "has an Ed25519 key, ...".
[[nodiscard]] std::string add_certificate(Certificates& list, Bytes der, Origin origin);

}  // namespace shoal::tls
