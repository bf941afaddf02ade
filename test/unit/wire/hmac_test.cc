#include "wire/hmac.h"

#include <doctest/doctest.h>

#include <string>

#include "support/hex.h"

namespace shoal::wire {

// Python gives the expected values with
// hmac.new(key, b"".join(len(part).to_bytes(4, "big") + part for part in parts), "sha256").hexdigest()
TEST_CASE("hmac agrees with Python's, and a mac is its first half") {
  CHECK(test::to_hex(hmac(as_bytes("key"), {as_bytes("token"), {}, as_bytes("grant")})) ==
        "07a412a7d14a2e0b625918288a0420f86fb033ce260453bbf752f9d25ba2cbc0");
  CHECK(test::to_hex(mac(as_bytes("key"), {as_bytes("token"), {}, as_bytes("grant")})) ==
        "07a412a7d14a2e0b625918288a0420f8");
  CHECK(test::to_hex(hmac(as_bytes(std::string(100, 'k')), {})) ==
        "d46761768ee3c864fc76c08b3d73c8092853ae3fefa01b990963dfa2d56e7334");
}

TEST_CASE("hmac depends on where the parts end") {
  const Bytes key = as_bytes("key");
  CHECK(hmac(key, {as_bytes("ab"), as_bytes("c")}) != hmac(key, {as_bytes("a"), as_bytes("bc")}));
  CHECK(hmac(key, {as_bytes("ab")}) != hmac(key, {as_bytes("ab"), {}}));
}

TEST_CASE("a mac equals only all of its own bytes") {
  const Mac expected = mac(as_bytes("key"), {});
  CHECK(is_same_mac(expected, expected));
  CHECK_FALSE(is_same_mac(expected, hmac(as_bytes("key"), {})));
  for (std::size_t at = 0; at < expected.size(); ++at) {
    Mac changed = expected;
    changed[at] ^= 1U;
    CHECK_FALSE(is_same_mac(expected, changed));
    CHECK_FALSE(is_same_mac(expected, Bytes(expected).first(at)));
  }
}

}  // namespace shoal::wire
