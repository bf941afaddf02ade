// Provides a minimal DER parser, for inspecting certificates that Mbed TLS rejects and extensions that it does not
// support. A build without TLS needs it too. nettle's own parser is in libhogweed, which would add GMP to the program.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/utc.h"

namespace shoal::tls {

struct Element {
  std::uint8_t tag = 0;
  Bytes content;
};

/// Reads the next element. An invalid length puts `in` into its failed state.
inline Element next_element(ByteReader& in) {
  const std::uint8_t tag = in.u8();
  std::size_t size = in.u8();
  if (size >= 0x80) {
    const std::size_t count = size - 0x80;
    if (count == 0 || count > 3) in.fail();
    size = 0;
    for (const std::uint8_t byte : in.take(count)) size = size << 8 | byte;
  }
  return {tag, in.take(size)};
}

/// Returns the content of the first element in `bytes`.
inline Bytes inside(Bytes bytes) {
  ByteReader in(bytes);
  return next_element(in).content;
}

/// Converts a UTCTime ("YYMMDDhhmmssZ") or a GeneralizedTime ("YYYYMMDDhhmmssZ") to Unix milliseconds.
inline std::optional<std::int64_t> unix_ms_of(const Element& time) {
  constexpr std::uint8_t kUtcTime = 0x17;
  const std::size_t digits = time.tag == kUtcTime ? 12 : 14;
  const std::string_view text = as_text(time.content);
  if (text.size() != digits + 1 || text.find_first_not_of("0123456789") != digits) return std::nullopt;
  const auto pair = [text](std::size_t at) { return 10 * (text[at] - '0') + text[at + 1] - '0'; };
  const int year = time.tag == kUtcTime ? pair(0) + (pair(0) < 50 ? 2000 : 1900) : 100 * pair(0) + pair(2);
  const std::size_t at = digits - 10;
  const auto seconds = unix_seconds_of(year, pair(at), pair(at + 2), pair(at + 4), pair(at + 6), pair(at + 8));
  return seconds ? std::optional(*seconds * 1000) : std::nullopt;
}

/// Holds views of selected fields of a certificate (RFC 5280, section 4.1). The views point into the certificate's
/// bytes. A field that cannot be parsed is empty.
struct Outline {
  explicit Outline(Bytes certificate) {
    constexpr std::uint8_t kVersion = 0xa0, kExtensions = 0xa3;
    ByteReader in(inside(inside(certificate)));
    if (in.peek() == kVersion) next_element(in);
    next_element(in);  // Skip the serial number.
    signature_oid = inside(next_element(in).content);
    next_element(in);  // Skip the issuer.
    validity = next_element(in).content;
    subject = next_element(in).content;
    key_oid = inside(inside(next_element(in).content));
    while (in.left() > 0) {
      if (const Element element = next_element(in); element.tag == kExtensions) extensions = inside(element.content);
    }
  }

  Bytes signature_oid;
  Bytes validity;
  Bytes subject;
  Bytes key_oid;
  Bytes extensions;
};

}  // namespace shoal::tls
