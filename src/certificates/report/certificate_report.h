// Builds the `shoal doctor` findings and the metrics about a proxy's certificates. Time arguments are Unix
// milliseconds.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "admin/exposition.h"
#include "admin/findings.h"
#include "certificates/certificate.h"

namespace shoal::certificates {

/// Adds a finding if the certificate is not valid, or if its renewal is overdue. `is_own` is true if the proxy
/// renews the certificate itself.
void add_validity_finding(std::vector<admin::Finding>& out, const std::string& file, const Certificate& served,
                          std::int64_t now_ms, bool is_own = false);

/// Cuts a long list of findings down to its first errors and warnings, and says how many it has left out.
void shorten_findings(std::vector<admin::Finding>& findings);

/// Writes expiry metrics for the certificates that most urgently need renewal. Each metric is labelled with the
/// certificate's first host name. If several certificates share that name, only the most urgent is reported.
void measure_expiry(admin::Exposition& out, std::vector<const Certificate*> shown);

}  // namespace shoal::certificates
