// Puts the audit of a certificate chain into words for the proxy's operator.
#pragma once

#include "certificates/handshake/handshake_verdict.h"
#include "tls/chain_audit.h"

namespace shoal::certificates {

/// `leaf` is the server's own certificate. Unless `judges_trust` is set, a chain need not lead to a trusted root.
[[nodiscard]] HandshakeVerdict chain_verdict(const tls::ChainAudit& audit, const tls::X509Fields& leaf,
                                             bool judges_trust);

}  // namespace shoal::certificates
