// Whether HAProxy's rules keep `retry-on` from sending a request twice that is not idempotent.
#pragma once

#include <span>
#include <string_view>

#include "haproxy/config/config_reader.h"

namespace shoal::haproxy {

/// An allow list, so that it covers unknown methods too: the idempotent methods of RFC 9110.
inline constexpr std::string_view kRetryGuard =
    "http-request disable-l7-retry unless { method GET HEAD OPTIONS TRACE PUT DELETE }";

/// Whether this `retry-on` line repeats requests that a server may have acted on.
[[nodiscard]] bool repeats_sent_requests(const ConfigLine& retry_on);

/// Whether every request with this method reaches `http-request disable-l7-retry`. `lines`: of one section.
/// A condition on anything but the method may go either way.
[[nodiscard]] bool disables_retry(std::span<const ConfigLine* const> lines, std::string_view method);

}  // namespace shoal::haproxy
