// Checks whether the rules in haproxy.cfg prevent `retry-on` from sending a non-idempotent request twice.
#pragma once

#include <span>
#include <string_view>

#include "haproxy/config/config_reader.h"

namespace shoal::haproxy {

/// Allows retries only for the idempotent methods of RFC 9110, so that unknown methods are not retried either.
inline constexpr std::string_view kRetryGuard =
    "http-request disable-l7-retry unless { method GET HEAD OPTIONS TRACE PUT DELETE }";

/// Returns true if this `retry-on` line retries requests that a server may already have processed.
[[nodiscard]] bool repeats_sent_requests(const ConfigLine& retry_on);

/// Returns true if `http-request disable-l7-retry` is certain to apply to every request with this method. `lines` are
/// the lines of one section. Conditions that test anything other than the method are treated as unknown.
[[nodiscard]] bool disables_retry(std::span<const ConfigLine* const> lines, std::string_view method);

}  // namespace shoal::haproxy
