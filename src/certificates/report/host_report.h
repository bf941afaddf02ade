// Says how HTTPS works for each routed host. `shoal certificates`, `shoal doctor`, `shoal explain`, the status page and
// the metrics all start from the same rows, so they cannot disagree. Time arguments are Unix milliseconds.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "admin/certificates.h"
#include "admin/findings.h"
#include "certificates/certificate.h"
#include "certificates/handshake/handshake_verdict.h"
#include "certificates/report/order_report.h"
#include "config/config.h"

namespace shoal::certificates {

struct HostFacts {
  std::string host;
  const Certificate* served = nullptr;
  const HandshakeVerdict* verdict = nullptr;
  std::string file{};  // HAProxy serves a copy of this file.
  bool is_routed = true;
  bool is_default = false;
  bool has_other_default = false;  // True if another certificate is the default one.
  bool is_in_local_ca = false;     // True if the local authority is on, and may issue for the host.
};

/// Returns the fix for a host for which the proxy neither orders nor issues a certificate.
[[nodiscard]] std::string fix_for_uncovered(const HostFacts& facts, const config::Config& config);

/// `orders` is empty if ACME is off.
[[nodiscard]] admin::CertificateRow describe_host(const HostFacts& facts, const OrderReport& orders,
                                                  const config::Config& config, std::int64_t now_ms);

/// Adds the findings about these rows. A failure that holds up all orders gives one finding, however many hosts wait.
void add_host_findings(std::span<const admin::CertificateRow> rows, const OrderReport& orders,
                       const config::Config& config, std::vector<admin::Finding>& out);

}  // namespace shoal::certificates
