// Writes the request with which the proxy finds out whether an authentication server works, and judges the answer. The
// request takes the same way through HAProxy as a client's, and has no credentials.
#pragma once

#include <string>
#include <string_view>

#include "base/time.h"
#include "config/config.h"

namespace shoal::proxy {

/// HAProxy gives up on a server after 10 s, so it answers a probe within this time.
inline constexpr Duration kAuthProbeTimeout = 15s;
/// The reply to this runtime command changes whenever a request has got 503 for want of an authentication. It has the
/// names that the last such request has not passed, as in ":sso:".
inline constexpr std::string_view kAuthFailureCommand = "get var proc.shoal_auth_failure\n";

struct AuthVerdict {
  bool is_down = false;  // If true, every request gets 503.
  std::string seen{};    // This is empty if the server works.
  std::string fix{};
};

/// Returns the words by which a message names the server.
[[nodiscard]] std::string auth_server_text(std::string_view name, const config::AuthServer& server);
/// Returns a request for Files::auth_socket that asks the server of `name` about a request for `route`.
[[nodiscard]] std::string auth_probe_request(std::string_view name, const config::AuthServer& server,
                                             std::string_view route);
/// Returns true if `answer` has reached the end of its first line.
[[nodiscard]] bool has_status_line(std::string_view answer);
/// `answer` is empty if none came in time.
[[nodiscard]] AuthVerdict judge_auth_probe(std::string_view name, const config::AuthServer& server,
                                           std::string_view answer);

}  // namespace shoal::proxy
