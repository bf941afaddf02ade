#include "base/saved_text.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace shoal {
namespace {

constexpr std::string_view kMark = "\xef\xbb\xbf";

void append_character(std::string& out, std::uint32_t c) {
  const auto put = [&out](std::uint32_t byte) { out += static_cast<char>(byte); };
  if (c < 0x80) return put(c);
  if (c < 0x800) {
    put(0xc0 | c >> 6);
  } else if (c < 0x10000) {
    put(0xe0 | c >> 12);
    put(0x80 | (c >> 6 & 0x3f));
  } else {
    put(0xf0 | c >> 18);
    put(0x80 | (c >> 12 & 0x3f));
    put(0x80 | (c >> 6 & 0x3f));
  }
  put(0x80 | (c & 0x3f));
}

enum class Order : std::uint8_t { kNone, kLittle, kBig };

/// Detects UTF-16 and its byte order. Without a byte-order mark, this relies on the first two characters being ASCII,
/// so that every other byte is zero.
Order utf16_order(std::string_view bytes) {
  const std::string_view start = bytes.substr(0, 2);
  if (start == "\xff\xfe") return Order::kLittle;
  if (start == "\xfe\xff") return Order::kBig;
  if (bytes.size() < 4) return Order::kNone;
  const auto is_zero = [bytes](std::size_t i) { return bytes[i] == '\0'; };
  if (!is_zero(0) && is_zero(1) && !is_zero(2) && is_zero(3)) return Order::kLittle;
  if (is_zero(0) && !is_zero(1) && is_zero(2) && !is_zero(3)) return Order::kBig;
  return Order::kNone;
}

std::string from_utf16(std::string_view bytes, Order order) {
  const auto unit = [&](std::size_t at) {
    const auto first = static_cast<unsigned char>(bytes[at]), second = static_cast<unsigned char>(bytes[at + 1]);
    return order == Order::kLittle ? second * 256U + first : first * 256U + second;
  };
  constexpr std::uint32_t kReplacement = 0xfffd;  // This character replaces an unpaired surrogate.
  std::string out;
  // Allocate only once, because the text may be a secret key, and reallocating would leave a copy in freed memory.
  out.reserve(bytes.size() / 2 * 3 + 1);
  std::size_t at = 0;
  for (; at + 2 <= bytes.size(); at += 2) {
    std::uint32_t c = unit(at);
    const bool is_high = c >= 0xd800 && c < 0xdc00;
    const std::uint32_t low = is_high && at + 4 <= bytes.size() ? unit(at + 2) : 0;
    if (low >= 0xdc00 && low < 0xe000) {
      c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
      at += 2;
    } else if (c >= 0xd800 && c < 0xe000) {
      c = kReplacement;
    }
    append_character(out, c);
  }
  if (at < bytes.size()) out += bytes[at];
  return out;
}

/// Removes UTF-8 byte-order marks from the start of each line.
std::string without_marks(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    while (text.substr(0, kMark.size()) == kMark) text.remove_prefix(kMark.size());
    const std::size_t end = text.find('\n');
    const std::size_t line = end == std::string_view::npos ? text.size() : end + 1;
    out += text.substr(0, line);
    text.remove_prefix(line);
  }
  return out;
}

}  // namespace

std::string text_from_file(std::string_view bytes) {
  const Order order = utf16_order(bytes);
  std::string text = order == Order::kNone ? std::string(bytes) : from_utf16(bytes, order);
  if (text.find(kMark) != std::string::npos) text = without_marks(text);
  if (text.find('\n') == std::string::npos) std::replace(text.begin(), text.end(), '\r', '\n');
  return text;
}

}  // namespace shoal
