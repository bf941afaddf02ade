// Provides a minimal DER parser, for inspecting certificates that Mbed TLS rejects and extensions that it does not
// support.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"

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
