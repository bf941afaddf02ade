// Parses a single certificate and, if Mbed TLS cannot use it, explains why.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "tls/library.h"

namespace shoal::tls {

inline constexpr std::string_view kUsableKeys = "RSA or ECDSA (P-256, P-384, P-521)";

/// Says where a certificate comes from. The origin determines which critical extensions are accepted, beyond those that
/// Mbed TLS supports.
enum class Origin : std::uint8_t {
  kTrusted,  // A certificate in the CA file may have name constraints, which ChainVerifier enforces.
  kOwn,      // The client's own certificate may have any extension, because the server verifies it.
  // A server's certificate may have only critical extensions that Mbed TLS supports, because Mbed TLS parses it during
  // the handshake, where shoal cannot allow others.
  kServer,
};

/// Parses `der` and appends the certificate to `list`. Returns an empty string on success. On failure, returns the
/// cause and the fix, in a form like "has an Ed25519 key, ...".
[[nodiscard]] std::string add_certificate(Certificates& list, Bytes der, Origin origin);

}  // namespace shoal::tls
