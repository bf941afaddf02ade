#include "base/base64.h"

#include <nettle/base64.h>

#include <algorithm>
#include <cstdint>

namespace shoal {
namespace {

/// Decodes letters without padding. nettle would skip white space, and does not know the size of `out`.
std::optional<std::size_t> decode_letters(base64_decode_ctx& decoder, std::string_view letters, MutableBytes out) {
  const bool has_others = std::any_of(letters.begin(), letters.end(), [](char c) { return c <= ' ' || c == '='; });
  if (has_others || letters.size() % 4 == 1 || letters.size() * 3 / 4 > out.size()) return std::nullopt;
  std::size_t size = out.size();
  if (::base64_decode_update(&decoder, &size, out.data(), letters.size(), letters.data()) == 0) return std::nullopt;
  return size;
}

std::optional<std::size_t> decode_padded(base64_decode_ctx& decoder, std::string_view text, MutableBytes out) {
  ::base64_decode_init(&decoder);
  const std::string_view letters = text.substr(0, text.find_last_not_of('=') + 1);
  if (text.size() % 4 != 0 || text.size() - letters.size() > 2) return std::nullopt;
  return decode_letters(decoder, letters, out);
}

}  // namespace

void base64_encode(ByteWriter& out, Bytes bytes) {
  const MutableBytes space = out.free_space();
  out.advance(base64_size(bytes.size()));
  if (out.ok()) ::base64_encode_raw(reinterpret_cast<char*>(space.data()), bytes.size(), bytes.data());
}

std::string base64_text(Bytes bytes) {
  std::string text(base64_size(bytes.size()), '\0');
  ::base64_encode_raw(text.data(), bytes.size(), bytes.data());
  return text;
}

std::string base64url_text(Bytes bytes) {
  base64_encode_ctx encoder;
  ::base64url_encode_init(&encoder);
  std::string text(base64_size(bytes.size()), '\0');
  const std::size_t size = ::base64_encode_update(&encoder, text.data(), bytes.size(), bytes.data());
  ::base64_encode_final(&encoder, text.data() + size);
  std::erase(text, '=');
  return text;
}

std::optional<std::size_t> base64_decode(std::string_view text, MutableBytes out) {
  base64_decode_ctx decoder;
  const std::optional<std::size_t> size = decode_padded(decoder, text, out);
  std::uint8_t none = 0;
  // nettle checks the unused bits when it meets the padding.
  return size && text.ends_with('=') && ::base64_decode_single(&decoder, &none, '=') < 0 ? std::nullopt : size;
}

std::optional<std::size_t> base64_decode_key(std::string_view text, MutableBytes out) {
  base64_decode_ctx decoder;
  return decode_padded(decoder, text, out);
}

std::optional<std::size_t> base64url_decode(std::string_view text, MutableBytes out) {
  base64_decode_ctx decoder;
  ::base64url_decode_init(&decoder);
  return decode_letters(decoder, text, out);
}

}  // namespace shoal
