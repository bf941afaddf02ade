// Builds the `dynamic-cookie-key` of a backend. HAProxy hashes that key with a server's address and port to get the
// value of the server's cookie, so whoever knows the key can reach any server, even one on standby.
#pragma once

#include <cstddef>
#include <cstdio>
#include <string_view>

#include "base/containers.h"
#include "base/hash.h"

namespace shoal::haproxy {

// HAProxy's hash is XXH64, whose steps for the bytes after the last full block of 32 can be undone. A key of 56 bytes
// makes an IPv4 address and its port end a block, so that a client cannot turn its own cookie into another that way.
inline constexpr std::size_t kCookieKeySize = 56;

/// Each backend has its own key, so that the cookie for an address in one backend is of no use in another.
[[nodiscard]] inline FixedString<kCookieKeySize> cookie_key(std::string_view backend, std::string_view secret) {
  char hex[17];
  std::snprintf(hex, sizeof hex, "%016llx", static_cast<unsigned long long>(hash64(as_bytes(backend))));
  FixedString<kCookieKeySize> key(hex);
  SHOAL_ASSERT(key.append(secret.substr(0, kCookieKeySize - key.view().size())));
  return key;
}

}  // namespace shoal::haproxy
