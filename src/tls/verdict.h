// ChainVerifier checks a server's certificate chain, and produces error messages that explain what to fix.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tls/credentials.h"
#include "tls/library.h"
#include "tls/name_constraints.h"

namespace shoal::tls {

inline constexpr const char* kTooWeak =
    "is too weak, or of a kind that cannot be used: it needs SHA-256 or better, and RSA of 2048 bits or an EC key "
    "(P-256, P-384, P-521)";

/// Formats a distinguished name, such as "CN=Test CA", so that it is safe to print.
[[nodiscard]] std::string name_of(const mbedtls_x509_name& name);

/// Returns "expired on DATE…" or "is not valid before DATE…", or an empty string if the certificate is valid at the
/// Unix time `wall_seconds`.
[[nodiscard]] std::string validity_error(const mbedtls_x509_crt& certificate, std::int64_t wall_seconds);

class ChainVerifier {
 public:
  /// `ca_name` identifies the CA file in messages. `skipped` lists the unusable certificates of that file, and must
  /// outlive this object.
  ChainVerifier(std::string host, std::string ca_name, const std::vector<Skipped>& skipped, std::int64_t wall_seconds)
      : host_(std::move(host)), ca_name_(std::move(ca_name)), skipped_(skipped), wall_seconds_(wall_seconds) {}

  /// Mbed TLS calls this for each certificate of the chain, ending with the server's own (depth 0). `flags` holds the
  /// errors that Mbed TLS has found. The callback updates them after its own checks of validity dates, IP addresses and
  /// name constraints.
  static int on_certificate(void* self, mbedtls_x509_crt* certificate, int depth, std::uint32_t* flags);

  /// Returns a description of the problems found, or an empty string if there are none.
  [[nodiscard]] const std::string& text() const { return text_; }
  /// Returns true if the handshake got far enough to verify a certificate from the server.
  [[nodiscard]] bool has_judged() const { return has_judged_; }

 private:
  void judge(const mbedtls_x509_crt& certificate, int depth, std::uint32_t& flags);
  [[nodiscard]] std::string breach_of_constraints(const mbedtls_x509_crt& certificate, int depth) const;
  [[nodiscard]] std::string why_untrusted(const mbedtls_x509_crt& certificate) const;
  void say(std::string_view what);

  std::string host_;
  std::string ca_name_;
  const std::vector<Skipped>& skipped_;
  std::int64_t wall_seconds_;
  std::vector<NameConstraints> constraints_;  // Accumulates the constraints of the CAs visited so far in the chain.
  bool has_judged_ = false;
  std::string text_;
};

}  // namespace shoal::tls
