// Writes the request with which the proxy finds out whether an authentication server works, and judges the answer. The
// request takes the same way through HAProxy as a client's, and has no credentials.
#pragma once

#include <string>
#include <string_view>

#include "base/time.h"
#include "config/config.h"

namespace shoal::proxy {

/// `shoal doctor` waits for the probe, so this is shorter than the time that a client's request may take.
inline constexpr Duration kAuthProbeTimeout = 2s;
/// The reply to this runtime command changes whenever a request has got 503 for want of an authentication.
inline constexpr std::string_view kAuthFailuresCommand = "get var proc.shoal_auth_failures\n";

/// Returns a request for Files::auth_socket that asks the server of `name` about a request for `route`.
[[nodiscard]] std::string auth_probe_request(std::string_view name, const config::AuthServer& server,
                                             std::string_view route);
/// Returns true if `answer` has reached the end of its first line.
[[nodiscard]] bool has_status_line(std::string_view answer);
/// Returns what is wrong with the server and how to fix it, or an empty string. `answer` is empty if none came in time.
[[nodiscard]] std::string auth_probe_fault(std::string_view name, const config::AuthServer& server,
                                           std::string_view answer);

}  // namespace shoal::proxy
