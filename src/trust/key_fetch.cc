#include "trust/key_fetch.h"

#include <algorithm>
#include <array>

#include "base/base64.h"
#include "base/words.h"
#include "trust/sessions.h"
#include "wire/aead.h"

namespace shoal::trust {
namespace {

constexpr std::size_t kFrameHeadBytes = 3;
constexpr std::string_view kRememberedHeader = "# shoal keys 1\n";
// No request has this nonce, so an answer cannot pass for a file.
constexpr std::uint64_t kNonceOfFile = 0;

void set_fetch_key(const Credential& credential, std::uint64_t nonce, wire::AeadKey& key) {
  key.set(wire::hmac(credential.secret, {as_bytes("keys"), big_endian(nonce)}));
}

}  // namespace

std::string key_fetch_frame(std::string_view message) {
  std::array<std::uint8_t, kFrameHeadBytes> head{};
  ByteWriter writer(head);
  writer.u8(kKeyFetchByte);
  writer.u16(static_cast<std::uint16_t>(message.size()));
  return std::string(as_text(head)).append(message);
}

std::optional<std::string_view> message_in_frame(std::string_view received) {
  if (received.size() < kFrameHeadBytes) return std::nullopt;
  ByteReader head(as_bytes(received));
  const std::uint8_t first = head.u8();
  const std::size_t size = head.u16();
  if (first != kKeyFetchByte || size > kKeyFetchBytesMax) return std::string_view();
  if (received.size() < kFrameHeadBytes + size) return std::nullopt;
  return received.substr(kFrameHeadBytes, size);
}

std::string seal_keys(const Credential& callers, std::uint64_t nonce, std::string_view label, const ClusterKeys& keys,
                      const wire::Digest& entropy) {
  const std::string plain = announce::encoded(keys);
  if (plain.empty()) return {};
  std::vector<std::uint8_t> memory(plain.size() + wire::kSealOverheadBytes);
  std::copy(plain.begin(), plain.end(), memory.begin() + wire::kSealFrontBytes);
  wire::AeadKey key{};
  set_fetch_key(callers, nonce, key);
  wire::NonceSource nonces(entropy);
  wire::seal(key, nonces, as_bytes(label), memory);
  return std::string(as_text(memory));
}

std::optional<ClusterKeys> open_keys(const Credential& own, std::uint64_t nonce, std::string_view label,
                                     std::string_view sealed) {
  wire::AeadKey key{};
  set_fetch_key(own, nonce, key);
  std::vector<std::uint8_t> memory(sealed.size());
  std::size_t size = 0;
  if (wire::open(key, as_bytes(label), as_bytes(sealed), memory, size) != wire::OpenStatus::kOk) return std::nullopt;
  std::optional<ClusterKeys> keys = announce::decode_cluster_keys(Bytes(memory).first(size));
  wire::wipe(memory);
  const auto is_key = [](const std::string& one) { return wire::AeadKey::size_ok(one.size()); };
  return keys && std::all_of(keys->keys.begin(), keys->keys.end(), is_key) ? keys : std::nullopt;
}

std::string remembered_keys_text(const Credential& own, const ClusterKeys& keys, const wire::Digest& entropy) {
  const std::string sealed = seal_keys(own, kNonceOfFile, "", keys, entropy);
  return std::string(kRememberedHeader) + base64url_text(as_bytes(sealed)) + "\n";
}

std::optional<ClusterKeys> remembered_keys_in(const Credential& own, std::string_view text) {
  take_until(text, '\n');
  std::array<std::uint8_t, kKeyFetchBytesMax> memory{};
  const std::size_t size = base64url_decode(take_word(text), memory).value_or(0);
  return open_keys(own, kNonceOfFile, "", as_text(Bytes(memory).first(size)));
}

std::uint32_t digest_of_keys(const std::vector<std::string>& keys) {
  wire::Digest digest{};
  for (const std::string& key : keys) digest = wire::hmac(as_bytes(key), {as_bytes("keys digest"), digest});
  return std::max<std::uint32_t>(ByteReader(digest).u32(), 1);
}

}  // namespace shoal::trust
