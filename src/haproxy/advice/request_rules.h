// Defines haproxy.cfg rules that protect workers (the backend servers) from truncated uploads, tunnels and repeated
// retries. packaging/haproxy.cfg and `shoal proxy` use them, and `shoal doctor` adds them to the user's configuration.
#pragma once

#include <string_view>

#include "haproxy/words.h"

namespace shoal::haproxy {

/// Closes the connection to the worker after an HTTP/2 upload. Some HAProxy releases before 3.4, such as 2.6.12 and
/// 3.0.11, reuse the connection even if the client sent less than its Content-Length. The worker then reads another
/// client's request as the rest of the body. The converter `add` reads the length with 64 bits, whereas `hdr_val`
/// overflows at 2 GiB.
inline constexpr std::string_view kUploadGuard =
    "http-request set-header Connection close if { fc_http_major 2 } { req.hdr(content-length),add(0) gt 0 }";

/// After a worker has accepted a CONNECT or an upgrade, HAProxy only copies bytes. Many workers answer 200 to any
/// method and then read the next request, and some switch to HTTP/2. These two rules keep clients from sending requests
/// that no other rule sees. Upgrades to other protocols, such as websockets, still work. The header Connection goes
/// too, because HAProxy 2.6 would otherwise send a malformed request to a worker that speaks HTTP/2.
inline constexpr std::string_view kConnectGuard = "http-request deny deny_status 405 if METH_CONNECT";
inline constexpr std::string_view kUpgradeGuard =
    "http-request del-header ^(upgrade|connection|http2-settings)$ -m reg"
    " if { req.fhdr(upgrade) -i -m reg (^|[^a-z0-9])(h2|http/|tls/) }";

/// Together, these lines let an idempotent request reach at most two workers, and any other request one, regardless of
/// `retries`. They do not work in a `defaults` section.
///
/// On the last allowed attempt, kLastTryWait waits for the worker's response or for the end of the connection.
/// `inspect-delay` would cut that wait short, so it is set close to HAProxy's maximum of 2^31 ms. kLastTryRule runs
/// only if no response has come, and answers 502 if the worker has closed the connection (see packaging/hold.lua).
inline constexpr std::string_view kLastTryDelay = "tcp-response inspect-delay 24d";
inline constexpr std::string_view kLastTryRule = "tcp-response content lua.shoal_last_try";
/// The first rule excepts the first delivery of an idempotent request, and kLastTryWait has the rules that follow it.
inline constexpr std::string_view kLastTryException =
    "tcp-response content accept if { method GET HEAD OPTIONS TRACE PUT DELETE } "
    "{ var(txn.shoal_tries,0),add(1),set-var(txn.shoal_tries) -m int eq 1 }";
/// The condition on `status` does the waiting, because Lua cannot tell a malformed response from one that has yet to
/// come. It must not wait if the worker has already reset the connection, which `bc_err` shows, because HAProxy would
/// then never answer the request.
inline constexpr std::string_view kLastTryWait =
    "tcp-response content accept if { http_first_req } !{ var(txn.shoal_tries) -m found }\n"
    "tcp-response content set-var(txn.shoal_sent_at,ifnotset) date(0,ms)\n"
    "tcp-response content accept if !{ bc_err gt 0 } { status -m found }";

/// Given the first two words of a haproxy.cfg line, returns the keyword that enables a filter (such as compression or a
/// cache), or an empty string. kLastTryRule must not be combined with a filter, because a request would hang when the
/// rule sends its 502 response.
[[nodiscard]] inline std::string_view filter_keyword(std::string_view first, std::string_view second) {
  if (is_one_of(first, "compression filter use-fcgi-app")) return first;
  return is_one_of(second, "cache-use cache-store") ? second : std::string_view();
}

}  // namespace shoal::haproxy
