// These functions make the findings and metrics about a proxy's certificates. All times are Unix milliseconds.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "admin/exposition.h"
#include "admin/findings.h"
#include "proxy/certificate.h"
#include "proxy/order_book.h"

namespace shoal::diagnosis {

/// Adds a finding if the certificate is not valid, or if its renewal is overdue.
void add_validity_finding(std::vector<admin::Finding>& out, const std::string& file, const proxy::Certificate& served,
                          std::int64_t now_ms);

/// `present` is the certificate that the host is served with, or null.
[[nodiscard]] admin::Finding failed_order_finding(const std::string& host, const proxy::OrderBook::Attempt& attempt,
                                                  const proxy::Certificate* present, std::int64_t now_ms);

/// Writes when the most urgent certificates expire. Of several with the same first name, only the most urgent is shown.
void measure_expiry(admin::Exposition& out, std::vector<const proxy::Certificate*> shown);

}  // namespace shoal::diagnosis
