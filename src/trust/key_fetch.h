// Defines the exchange in which the holder of a token fetches the current gossip keys from a proxy. It runs on a TCP
// connection to the gossip port, but outside of gossip, so it needs no gossip key:
//
//   caller                                          proxy
//   name, address, and a hello with its MAC   ---->   checks the hello (hello_verifier.h)
//                                             <----   the keys and the proxies, encrypted for this token and nonce
//
// A replayed request gains nothing, because only holders of the token can read the answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "trust/token.h"

namespace shoal::trust {

using announce::ClusterKeys;
using announce::KeysMark;

/// Both messages begin with this byte, with which no stream of gossip begins, and then have their length in two bytes.
inline constexpr std::uint8_t kKeyFetchByte = 0xF5;
inline constexpr std::size_t kKeyFetchBytesMax = 4096;

[[nodiscard]] std::string key_fetch_frame(std::string_view message);
/// Returns nullopt while more bytes are needed, and an empty message if `received` is no frame.
[[nodiscard]] std::optional<std::string_view> message_in_frame(std::string_view received);

/// `label` is gossip.label. `entropy` must never be given twice.
[[nodiscard]] std::string seal_keys(const Credential& callers, std::uint64_t nonce, std::string_view label,
                                    const ClusterKeys& keys, const wire::Digest& entropy);
[[nodiscard]] std::optional<ClusterKeys> open_keys(const Credential& own, std::uint64_t nonce, std::string_view label,
                                                   std::string_view sealed);

/// Returns the text of the file in which the holder of a token remembers the keys and the proxies.
[[nodiscard]] std::string remembered_keys_text(const Credential& own, const ClusterKeys& keys,
                                               const wire::Digest& entropy);
[[nodiscard]] std::optional<ClusterKeys> remembered_keys_in(const Credential& own, std::string_view text);

/// Returns a number that tells lists of keys apart. It is never 0.
[[nodiscard]] std::uint32_t digest_of_keys(const std::vector<std::string>& keys);

}  // namespace shoal::trust
