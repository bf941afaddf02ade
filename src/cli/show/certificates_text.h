// Builds the output and the exit code of `shoal certificates`.
#pragma once

#include <optional>
#include <string>

#include "admin/certificates.h"
#include "cli/outcome.h"

namespace shoal::cli {

/// Shows all rows, or only that of `host` if it is not empty.
[[nodiscard]] Outcome show_certificates(const std::string& host, const admin::CertificateTable& table, Format format);

/// Compares the tables from before and after the request for a renewal. Returns nullopt while it is under way.
[[nodiscard]] std::optional<Outcome> renewal_outcome(const std::string& host, const admin::CertificateTable& before,
                                                     const admin::CertificateTable& now, Format format);

}  // namespace shoal::cli
