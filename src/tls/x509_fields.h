// X509Fields holds the parts of a certificate that a client examines when it verifies a chain. They are parsed here,
// because Mbed TLS rejects certificates that common clients accept, such as those with an Ed25519 key.
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "tls/der.h"

namespace shoal::tls {

/// The views point into the certificate's bytes, which must outlive this object.
struct X509Fields {
  static constexpr std::uint8_t kSignsCertificates = 0x04, kServesHandshakes = 0xa8;  // These are bits of `key_usage`.

  Bytes raw;
  Bytes signed_part;
  Bytes signature_algorithm;  // This is the content of the AlgorithmIdentifier.
  Bytes signature;
  Bytes public_key;  // This is the whole SubjectPublicKeyInfo.
  Bytes issuer;
  Bytes subject;
  // Two distinguished names have the same id if they differ at most in their letters' case and their strings' types.
  std::uint64_t issuer_id = 0;
  std::uint64_t subject_id = 0;
  std::int64_t not_before_ms = 0;  // Times are in milliseconds since the Unix epoch.
  std::int64_t not_after_ms = 0;
  std::vector<Element> names;  // These are the DNS names and IP addresses, tagged with kDnsName and kIpAddress.
  std::size_t intermediates_max = std::numeric_limits<std::size_t>::max();
  std::uint8_t key_usage = 0xff;
  bool is_authority = false;
  bool has_extensions = false;
  bool is_for_servers = true;    // This is false if the extended key usage rules out TLS servers.
  bool links_to_issuer = false;  // This is true if the certificate says where its issuer's can be downloaded.
  bool has_unknown_critical_extension = false;

  [[nodiscard]] bool is_self_issued() const { return issuer_id == subject_id; }
  /// Returns true for an RSA key of less than 2048 bits.
  [[nodiscard]] bool has_short_key() const;
  /// Returns true for an elliptic curve key that is not on P-256, P-384 or P-521.
  [[nodiscard]] bool has_unusual_curve() const;
  /// Returns true if the certificate is signed with MD5 or SHA-1.
  [[nodiscard]] bool has_weak_signature() const;
  /// Returns true if curl would accept the certificate for this host name or IP address.
  [[nodiscard]] bool is_for(std::string_view host) const;
};

/// Parses DER certificates that follow each other in `list`, and omits those that are malformed.
[[nodiscard]] std::vector<X509Fields> parse_x509_list(Bytes list);
/// Returns the certificates in a PEM text as DER, one after the other. Damaged blocks are omitted.
[[nodiscard]] std::string der_list_from_pem(std::string_view pem);
/// Returns a distinguished name for people, such as "Let's Encrypt R11". The text is short and safe to show.
[[nodiscard]] std::string display_name(Bytes name);

}  // namespace shoal::tls
