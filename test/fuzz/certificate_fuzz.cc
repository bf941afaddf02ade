// Fuzzes the certificate parsing that shoal does itself, outside the TLS library: locating a certificate's fields
// (tls::Outline, tls::X509Fields) and evaluating its name constraints.
#include <array>

#include "base/bytes.h"
#include "base/check.h"
#include "base/safe_text.h"
#include "target.h"
#include "tls/der.h"
#include "tls/name_constraints.h"
#include "tls/x509_fields.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace shoal;
  using tls::NameConstraints;
  const Bytes der(data, size);
  const tls::Outline outline(der);
  for (const Bytes part : {outline.signature_oid, outline.subject, outline.key_oid, outline.extensions}) {
    SHOAL_ASSERT(part.empty() || (part.data() >= data && part.data() + part.size() <= data + size));
  }
  // Parse the input as a certificate. If that yields no name constraints, parse it as the value of that extension.
  const NameConstraints constraints = NameConstraints::of(der).value_or(NameConstraints(der, true));
  SHOAL_ASSERT(constraints.judge(tls::kDnsName, as_bytes("etcd.example.test")) ==
               constraints.judge(tls::kDnsName, as_bytes("ETCD.Example.TEST")));
  constexpr std::array<std::uint8_t, 4> kAddress{127, 0, 0, 1};
  static_cast<void>(constraints.judge(tls::kIpAddress, kAddress));
  SHOAL_ASSERT(constraints.judge(tls::kDirectoryName, {}) != NameConstraints::Answer::kForbidden);
  for (const tls::X509Fields& fields : tls::parse_x509_list(der)) {
    SHOAL_ASSERT(fields.raw.data() >= data && fields.raw.data() + fields.raw.size() <= data + size);
    SHOAL_ASSERT(plain_text(tls::display_name(fields.issuer)) == tls::display_name(fields.issuer));
    static_cast<void>(fields.has_short_key() || fields.has_unusual_curve() || fields.has_weak_signature() ||
                      fields.is_for("etcd.example.test") || fields.is_for("127.0.0.1"));
  }
  SHOAL_ASSERT(tls::der_list_from_pem(as_text(der)).size() <= size);
  return 0;
}
