#include "announce/haproxy_mark.h"

#include <array>
#include <charconv>
#include <cstdio>
#include <string_view>

namespace shoal::announce {
namespace {

// The first byte is neither valid in UTF-8 nor a msgpack type, so no tag ends like a mark. The rest of a mark is ASCII,
// so a mark does not end like a node's id (swim/node_id.h).
constexpr std::string_view kMarkStart = "\xc1H";
constexpr std::size_t kMarkDigits = 8;
constexpr std::size_t kMarkBytes = kMarkStart.size() + 2 * kMarkDigits + 1;
// The node's id, which has this size, may follow the mark.
constexpr std::size_t kBytesAfterMark = 5;

bool read_hex(std::string_view digits, std::uint32_t& out) {
  return std::from_chars(digits.begin(), digits.end(), out, 16).ptr == digits.end();
}

}  // namespace

std::string encoded_mark(const HaproxyMark& mark) {
  std::array<char, kMarkBytes + 1> digits{};
  static_cast<void>(
      std::snprintf(digits.data(), digits.size(), "%08x%08x%x", mark.site, mark.run, static_cast<unsigned>(mark.fate)));
  return std::string(kMarkStart) + digits.data();
}

std::optional<HaproxyMark> haproxy_mark_in(Bytes meta) {
  for (const std::size_t from_end : {kMarkBytes, kMarkBytes + kBytesAfterMark}) {
    if (meta.size() < from_end) break;
    std::string_view text = as_text(meta.last(from_end));
    if (!text.starts_with(kMarkStart)) continue;
    text.remove_prefix(kMarkStart.size());
    HaproxyMark mark;
    if (!read_hex(text.substr(0, kMarkDigits), mark.site)) continue;
    if (!read_hex(text.substr(kMarkDigits, kMarkDigits), mark.run)) continue;
    if (text[2 * kMarkDigits] == '2') mark.fate = HaproxyMark::Fate::kOutlives;
    if (text[2 * kMarkDigits] == '3') mark.fate = HaproxyMark::Fate::kNone;
    return mark;
  }
  return std::nullopt;
}

}  // namespace shoal::announce
