// What is wrong with a server's certificate, in words that say what to mend.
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

/// As "CN=Test CA", safe to print.
[[nodiscard]] std::string name_of(const mbedtls_x509_name& name);

/// "expired on DAY…" or "is not valid before DAY…"; empty where the day is right.
[[nodiscard]] std::string wrong_day(const mbedtls_x509_crt& certificate, std::int64_t wall_seconds);

class ChainVerifier {
 public:
  /// `ca_name` is what people call the file of the trusted certificates; `skipped`, borrowed, what was left out of it.
  ChainVerifier(std::string host, std::string ca_name, const std::vector<Skipped>& skipped, std::int64_t wall_seconds)
      : host_(std::move(host)), ca_name_(std::move(ca_name)), skipped_(skipped), wall_seconds_(wall_seconds) {}

  /// The library's verify callback, called for each certificate of the chain, the server's own (depth 0) last. The
  /// flags are what the library holds against it; days, literal addresses and name constraints are judged here.
  static int on_certificate(void* self, mbedtls_x509_crt* certificate, int depth, std::uint32_t* flags);

  /// Empty where nothing is wrong.
  [[nodiscard]] const std::string& text() const { return text_; }
  /// The server has shown its certificate.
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
  std::vector<NameConstraints> constraints_;  // Of the CAs above the certificate that is judged next.
  bool has_judged_ = false;
  std::string text_;
};

}  // namespace shoal::tls
