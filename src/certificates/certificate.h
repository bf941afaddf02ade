// Parses a certificate, its chain and its private key from PEM text. Full validation is left to HAProxy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace shoal::certificates {

struct Certificate {
  // These are the certificate's host names and IP addresses (at least one), omitting names that are not valid in a
  // route.
  std::vector<std::string> names;
  std::int64_t not_before_ms = 0;  // Times are in milliseconds since the Unix epoch.
  std::int64_t not_after_ms = 0;
  bool is_rsa = false;
  bool is_self_signed = false;

  [[nodiscard]] bool is_valid_at(std::int64_t now_ms) const { return not_before_ms <= now_ms && now_ms < not_after_ms; }
  /// Returns when renewal is due, which is when a third of the certificate's lifetime remains, or half of it if the
  /// lifetime is at most ten days. This follows Let's Encrypt's advice.
  [[nodiscard]] std::int64_t renew_at_ms() const;
  /// Returns when to warn of an overdue renewal, which is when a sixth of the lifetime remains, but no earlier than 14
  /// days before expiry.
  [[nodiscard]] std::int64_t warn_at_ms() const;
  friend bool operator==(const Certificate&, const Certificate&) = default;
};

struct Bundle {
  static constexpr std::size_t kFileSizeMax = std::size_t{256} << 10;

  Certificate certificate;
  std::string pem;  // This holds the re-encoded key, then the server's certificate and its issuers.
};

/// read_bundle() returns this Error::code for PEM that is not meant as a server certificate, such as a CA's
/// certificate with or without its key, or DH parameters.
inline constexpr int kNoServerCertificate = 1;

/// `files` holds the contents of files that together have a key and certificates, in any order. An error message
/// describes the problem and how to fix it.
[[nodiscard]] Result<Bundle> read_bundle(const std::vector<std::string>& files);

}  // namespace shoal::certificates
