// Rules that keep ordinary requests from doing harm. packaging/haproxy.cfg and `shoal proxy` have them, and
// `shoal doctor` writes them into other files.
#pragma once

#include <string_view>

#include "haproxy/words.h"

namespace shoal::haproxy {

/// Some releases before 3.4, such as 2.6.12 and 3.0.11, reuse a worker's connection after an HTTP/2 client has ended
/// its upload short of its Content-Length. The worker then reads another client's request as the rest of that body.
inline constexpr std::string_view kUploadGuard =
    "http-request set-header Connection close if { fc_http_major 2 } { req.hdr_val(content-length) gt 0 }";

/// With these two lines a request reaches at most two workers, whatever `retries` says. hold.lua explains them. They do
/// not work in a `defaults` section.
inline constexpr std::string_view kLastTryDelay = "tcp-response inspect-delay 24d";
inline constexpr std::string_view kLastTryRule =
    "tcp-response content lua.shoal_last_try unless { method GET HEAD OPTIONS TRACE PUT DELETE } "
    "{ var(txn.shoal_tries,0),add(1),set-var(txn.shoal_tries) -m int eq 1 }";

/// Takes the first two words of a line of haproxy.cfg. If the line adds a HAProxy filter, such as compression or a
/// cache, this returns the keyword that does so. With a filter, HAProxy never ends a request that kLastTryRule answers.
[[nodiscard]] inline std::string_view filter_keyword(std::string_view first, std::string_view second) {
  if (is_one_of(first, "compression filter use-fcgi-app")) return first;
  return is_one_of(second, "cache-use cache-store") ? second : std::string_view();
}

}  // namespace shoal::haproxy
