// Encodes the certificates that Issuer signs, in DER (RFC 5280, section 4). Mbed TLS's own writer is not used, because
// version 2.28.3 adds a NULL parameter to the signature algorithm, which RFC 5758 forbids. It also cannot
// encode name constraints or, in 2.28, alternative names.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "tls/issuer.h"

namespace shoal::tls {

/// Holds everything that varies between the certificates.
struct Profile {
  bool is_root = false;
  Terms terms;
  std::string serial;      // These are the big-endian bytes of a positive number.
  std::string public_key;  // This is the encoded SubjectPublicKeyInfo.
  std::string key_id;
  std::string issuer_name;  // This is the root's common name.
  std::string issuer_key_id;
};

/// Returns the TBSCertificate, which is the part of a certificate that the signature covers.
[[nodiscard]] std::string part_to_sign(const Profile& profile);
/// Returns the whole certificate. `signature` is an ECDSA signature of the SHA-256 hash of `signed_part`.
[[nodiscard]] std::string with_signature(std::string_view signed_part, std::string_view signature);

/// These return parts of a certificate that the functions above have encoded. For other input the result is arbitrary.
[[nodiscard]] Bytes serial_in(Bytes certificate);
[[nodiscard]] std::vector<std::string> names_in(Bytes certificate, bool is_root);

}  // namespace shoal::tls
