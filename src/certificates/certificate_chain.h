// Reads the fields of a certificate that tie it to its key and its issuer, and puts a file's certificates in order.
// Signatures are not checked, which is left to clients.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "certificates/certificate.h"
#include "certificates/pem_blocks.h"

namespace shoal::certificates {

/// A ChainLink is one certificate of a chain. A field that cannot be parsed is empty.
struct ChainLink {
  explicit ChainLink(const PemBlock& block);

  /// Compares the names, and the key identifiers if both certificates have them.
  [[nodiscard]] bool is_issued_by(const ChainLink& other) const;
  [[nodiscard]] bool is_self_signed() const { return is_issued_by(*this); }
  /// Returns true for an authority's certificate that cannot be meant for a server. `openssl req -x509` marks a
  /// self-signed server certificate as an authority too, so that mark alone does not decide.
  [[nodiscard]] bool is_only_authority() const { return is_authority && (certificate.names.empty() || only_issues); }

  std::string pem;
  Certificate certificate;  // Its list of names may be empty.
  std::string subject;
  std::string issuer;
  std::string key_id;
  std::string issuer_key_id;
  std::string public_key;  // This is the modulus of an RSA key, or the point of an elliptic curve key.
  bool has_dates = false;
  bool is_authority = false;
  bool only_issues = false;  // True if it has no alternative names, and its key usage rules out a handshake.
};

/// Returns a private key's value of ChainLink::public_key, or an empty string if the key does not include it.
[[nodiscard]] std::string public_key_of(const PemBlock& private_key);

struct Chain {
  /// Takes the certificates among `blocks`. `public_key` is that of the server's private key, and may be empty.
  Chain(const std::vector<PemBlock>& blocks, const std::string& public_key);

  /// The server's certificate comes first, followed by its issuer, by that one's issuer, and so on. The certificates
  /// that are not on this path come last, in their original order.
  std::vector<ChainLink> links;
  std::size_t path_size = 0;
};

}  // namespace shoal::certificates
