// NameConstraints checks the X.509 extension that limits the names for which a CA may issue certificates (RFC 5280,
// section 4.2.1.10). Mbed TLS does not implement the extension. It rejects a certificate that marks the extension
// critical, and ignores the extension otherwise.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace shoal::tls {

inline constexpr std::string_view kNameConstraintsOid = "\x55\x1d\x1e";

/// These are the ASN.1 tag numbers of GeneralName, without the class bits.
inline constexpr int kDnsName = 2, kDirectoryName = 4, kIpAddress = 7;

/// The certificate's bytes must outlive this object.
class NameConstraints {
 public:
  /// `value` is the DER-encoded value of the extension.
  NameConstraints(Bytes value, bool is_critical) : value_(value), is_critical_(is_critical) {}
  [[nodiscard]] static std::optional<NameConstraints> of(Bytes certificate);

  enum class Answer : std::uint8_t {
    kAllowed,
    kForbidden,
    // The constraints are malformed, or they are critical and restrict the given `kind` of name, which is neither a DNS
    // name nor an IP address.
    kUnknown,
  };
  [[nodiscard]] Answer judge(int kind, Bytes name) const;

 private:
  Bytes value_;
  bool is_critical_;
};

}  // namespace shoal::tls
