#include "wire/hmac.h"

#include <nettle/hmac.h>
#include <nettle/memops.h>

#include <algorithm>

namespace shoal::wire {

Digest hmac(Bytes key, std::initializer_list<Bytes> parts) {
  hmac_sha256_ctx context{};
  hmac_sha256_set_key(&context, key.size(), key.data());
  for (const Bytes part : parts) {
    std::array<std::uint8_t, 4> length{};
    ByteWriter(length).u32(static_cast<std::uint32_t>(part.size()));
    hmac_sha256_update(&context, length.size(), length.data());
    if (!part.empty()) hmac_sha256_update(&context, part.size(), part.data());
  }
  Digest out{};
  hmac_sha256_digest(&context, out.size(), out.data());
  return out;
}

Mac mac(Bytes key, std::initializer_list<Bytes> parts) {
  Mac out{};
  std::copy_n(hmac(key, parts).begin(), out.size(), out.begin());
  return out;
}

bool is_same_mac(const Mac& expected, Bytes given) {
  return given.size() == expected.size() && memeql_sec(expected.data(), given.data(), given.size()) != 0;
}

}  // namespace shoal::wire
