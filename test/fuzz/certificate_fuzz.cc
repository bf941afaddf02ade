// Fuzzes the certificate parsing that shoal does itself, outside the TLS library: locating a certificate's fields
// (tls::Outline) and evaluating its name constraints.
#include <array>

#include "base/bytes.h"
#include "base/check.h"
#include "target.h"
#include "tls/der.h"
#include "tls/name_constraints.h"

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
  return 0;
}
