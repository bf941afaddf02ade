// ChainAuditor predicts whether common clients accept a server's certificates. Like them, it looks for any valid path
// to a trusted root, so it tolerates certificates that are superfluous or out of order.
//
// The result is only for reports. It must not decide whether shoal trusts a peer, which is the job of tls/verdict.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tls/signature.h"
#include "tls/x509_fields.h"

namespace shoal::tls {

struct ChainAudit {
  enum class Flaw : std::uint8_t {
    kNone,
    kWrongName,
    kExpired,
    kNotYetValid,
    kWeakKey,
    kWeakSignature,
    kWrongUsage,
    kUnknownExtension,
    kMayNotIssue,         // The certificate is not that of an authority, or too many intermediates follow it.
    kOutsideConstraints,  // The authority's name constraints forbid one of the server's names.
  };

  Flaw flaw = Flaw::kNone;
  const X509Fields* culprit = nullptr;  // This certificate has the flaw.
  const X509Fields* top = nullptr;      // The best path ends at this certificate.
  bool is_trusted = false;              // This is true if `top` is a trusted root.
  bool is_proven = true;                // This is false if a signature on the path could not be checked.
  // At this Unix time, one of the examined certificates expires or becomes valid.
  std::int64_t changes_at_ms = std::numeric_limits<std::int64_t>::max();
};

class ChainAuditor {
 public:
  /// `roots` is a list of DER certificates.
  explicit ChainAuditor(std::string roots);
  ChainAuditor(const ChainAuditor&) = delete;
  ChainAuditor& operator=(const ChainAuditor&) = delete;

  /// The result points into `chain` and into this object. REQUIRES: `chain` begins with the server's certificate.
  [[nodiscard]] ChainAudit audit(const std::vector<X509Fields>& chain, std::string_view host, std::int64_t now_ms);

 private:
  struct Search;

  void explore(Search& search, bool is_proven);
  [[nodiscard]] Signature signature_of(const X509Fields& certificate, const X509Fields& issuer);

  const std::string root_bytes_;
  const std::vector<X509Fields> roots_;
  // Signatures are the expensive part of an audit, so each is checked once for all hosts. The key is a hash of the
  // certificate and its issuer's key.
  std::map<std::uint64_t, Signature> signatures_;
};

}  // namespace shoal::tls
