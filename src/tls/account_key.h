// Provides the cryptography that an ACME client needs to register an account: a P-256 key, ES256 and HS256 (RFC 7518).
#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace shoal::tls {

struct AccountKey {
  std::string pem;  // Holds the private key as an "EC PRIVATE KEY".
  std::string x;    // The two coordinates of the public key have 32 bytes each, in big-endian order.
  std::string y;
};

/// `fill_random` must supply secure random bytes, here and in sign_es256.
[[nodiscard]] Result<AccountKey> make_account_key(void (*fill_random)(MutableBytes));

/// Returns the signature as JWS wants it, which is r followed by s, with 32 bytes each.
[[nodiscard]] Result<std::string> sign_es256(const AccountKey& key, std::string_view text,
                                             void (*fill_random)(MutableBytes));

/// Returns the 32 bytes of HMAC-SHA-256.
[[nodiscard]] Result<std::string> sign_hs256(Bytes key, std::string_view text);

}  // namespace shoal::tls
