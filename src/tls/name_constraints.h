// A CA's limits on the names below it (RFC 5280, section 4.2.1.10). The library has no code for them: it refuses a
// certificate that marks them critical, and ignores the others.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace shoal::tls {

inline constexpr std::string_view kNameConstraintsOid = "\x55\x1d\x1e";

/// The tags of GeneralName, without their class.
inline constexpr int kDnsName = 2, kDirectoryName = 4, kIpAddress = 7;

/// Borrows the certificate's bytes.
class NameConstraints {
 public:
  /// `value` is that of the extension.
  NameConstraints(Bytes value, bool is_critical) : value_(value), is_critical_(is_critical) {}
  [[nodiscard]] static std::optional<NameConstraints> of(Bytes certificate);

  enum class Answer : std::uint8_t {
    kAllowed,
    kForbidden,
    kUnknown,  // They are malformed, or critical and about a kind of name other than DNS names and IP addresses.
  };
  [[nodiscard]] Answer judge(int kind, Bytes name) const;

 private:
  Bytes value_;
  bool is_critical_;
};

}  // namespace shoal::tls
