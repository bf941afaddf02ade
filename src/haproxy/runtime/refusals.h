// Suggests a fix to the operator when HAProxy rejects a server, because HAProxy's error often does not name the cause.
#pragma once

#include <string_view>

namespace shoal::haproxy {

/// Returns advice for HAProxy's error response to `add server`. The result is never empty.
[[nodiscard]] std::string_view cure_of(std::string_view refusal);

}  // namespace shoal::haproxy
