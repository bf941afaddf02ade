#include "base/base64.h"

#include <nettle/base64.h>

#include <algorithm>
#include <array>
#include <cstdint>

namespace shoal {
namespace {

/// Three bytes or fewer.
std::array<char, 4> encode_group(Bytes bytes) {
  std::array<char, 4> letters{};
  ::base64_encode_raw(letters.data(), bytes.size(), bytes.data());
  return letters;
}

/// False for a character that may not stand here.
bool decode_letter(base64_decode_ctx& decoder, char letter, ByteWriter& out) {
  std::uint8_t byte = 0;
  const int size = letter > ' ' ? ::base64_decode_single(&decoder, &byte, letter) : -1;  // nettle skips white space.
  if (size > 0) out.u8(byte);
  return size >= 0;
}

}  // namespace

void base64_encode(ByteWriter& out, Bytes bytes) {
  for (std::size_t at = 0; at < bytes.size(); at += 3) {
    const std::array<char, 4> letters = encode_group(bytes.subspan(at, std::min<std::size_t>(3, bytes.size() - at)));
    out.put(std::string_view(letters.data(), letters.size()));
  }
}

std::string base64_text(Bytes bytes) {
  std::string text(base64_size(bytes.size()), '\0');
  ByteWriter writer({reinterpret_cast<std::uint8_t*>(text.data()), text.size()});
  base64_encode(writer, bytes);
  return text;
}

std::string base64url_text(Bytes bytes) {
  std::string text = base64_text(bytes);
  std::erase(text, '=');
  for (char& c : text) c = c == '+' ? '-' : c == '/' ? '_' : c;
  return text;
}

std::optional<std::size_t> base64_decode(std::string_view text, MutableBytes out) {
  base64_decode_ctx decoder;
  ::base64_decode_init(&decoder);
  ByteWriter writer(out);
  for (const char c : text) {
    if (!decode_letter(decoder, c, writer)) return std::nullopt;
  }
  // nettle takes "A===", and letters behind padding.
  const std::size_t padding = text.size() - std::min(text.find('='), text.size());
  const bool is_whole = text.size() == base64_size(writer.size()) && padding == (3 - writer.size() % 3) % 3;
  if (!writer.ok() || ::base64_decode_final(&decoder) == 0 || !is_whole) return std::nullopt;
  return writer.size();
}

std::optional<std::size_t> base64_decode_key(std::string_view text, MutableBytes out) {
  constexpr std::string_view kAround = " \t\r\n\"'";
  const std::size_t first = text.find_first_not_of(kAround);
  if (first == std::string_view::npos) return 0;
  text = text.substr(first, text.find_last_not_of(kAround) - first + 1);
  base64_decode_ctx decoder;
  ::base64_decode_init(&decoder);
  ByteWriter writer(out);
  std::uint32_t letters = 0, padding = 0;
  for (const char c : text) {
    if (c == '\r' || c == '\n') continue;
    if (c == '=') {
      ++padding;
      continue;
    }
    if (padding > 0 || !decode_letter(decoder, c == '-' ? '+' : c == '_' ? '/' : c, writer)) return std::nullopt;
    ++letters;
  }
  if (!writer.ok() || letters % 4 == 1 || padding > 2) return std::nullopt;
  return writer.size();
}

}  // namespace shoal
