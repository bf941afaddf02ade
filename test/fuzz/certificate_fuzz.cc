// What shoal reads of a certificate by itself, beside the library: its outline and its name constraints.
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
  // The input as a certificate, or else as the value of the extension.
  const NameConstraints constraints = NameConstraints::of(der).value_or(NameConstraints(der, true));
  SHOAL_ASSERT(constraints.judge(tls::kDnsName, as_bytes("etcd.example.test")) ==
               constraints.judge(tls::kDnsName, as_bytes("ETCD.Example.TEST")));
  constexpr std::array<std::uint8_t, 4> kAddress{127, 0, 0, 1};
  static_cast<void>(constraints.judge(tls::kIpAddress, kAddress));
  SHOAL_ASSERT(constraints.judge(tls::kDirectoryName, {}) != NameConstraints::Answer::kForbidden);
  return 0;
}
