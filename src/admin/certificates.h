// Defines the API messages of `shoal certificates`. The field names are also the JSON keys, which must not change.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/open_enum.h"

namespace shoal::admin {

/// CertificateState says how clients fare with HTTPS for one host.
enum class CertificateState : std::uint8_t {
  kValid,
  kUntrusted,  // The chain leads to no root that the proxy's machine trusts.
  kRefused,
  kMissing,
  kUnchecked,  // No handshake has given a verdict.
  kUnused,     // The certificate serves no routed host.
  kUnknown,
};
[[nodiscard]] std::span<const std::string_view> words_of(CertificateState);

/// A CertificateRow describes a routed host and its certificate, or a certificate that serves no routed host.
struct CertificateRow {
  std::string host;
  OpenEnum<CertificateState> state;
  std::string name{};    // This is the name in the certificate that covers the host, which may be a wildcard.
  std::string source{};  // This is "acme", "local" or "file", or empty if the host gets no certificate.
  std::string file{};
  std::string issuer{};
  std::string revision{};                    // This text changes whenever HAProxy serves another certificate.
  bool is_default = false;                   // True if clients that send no host name get this certificate.
  std::optional<std::int64_t> expires_ms{};  // The times are Unix times.
  std::optional<std::int64_t> renews_ms{};   // The proxy will next try to get a certificate at this time.
  std::string fault{};                       // This says why the state is not "valid", and names no file.
  std::string fix{};
  std::string order_error{};  // This is the error of the last order, if that has failed.
  std::string order_cause{};
  bool is_renewing = false;  // True while a renewal that an operator has asked for is under way.

  /// Returns true if clients cannot use HTTPS for the host.
  [[nodiscard]] bool fails_clients() const {
    return state == CertificateState::kUntrusted || state == CertificateState::kRefused ||
           state == CertificateState::kMissing;
  }
};

/// CertificateTable is the response to GET /v1/certificates.
struct CertificateTable {
  std::vector<CertificateRow> certificates;
};

/// CertificateRenewal is the request body of POST /v1/certificates/renew.
struct CertificateRenewal {
  std::string host;
};

[[nodiscard]] std::string to_json(const CertificateTable& table);
/// Returns false if `text` cannot be parsed, in which case `out` is unspecified.
[[nodiscard]] bool from_json(std::string_view text, CertificateTable& out);
[[nodiscard]] std::string to_json(const CertificateRenewal& request);
/// Returns an error message, or an empty string if the request is valid.
[[nodiscard]] std::string read_request(std::string_view text, CertificateRenewal& out);

}  // namespace shoal::admin
