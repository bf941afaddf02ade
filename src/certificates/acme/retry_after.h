// Finds the authority's header Retry-After in lego's output. lego never prints the header, but version 4.35 and later
// sleep for that time before they repeat the request, and log the sleep:
//
//   4.35  [DEBUG] POST https://ca.test/order (status: 429): retrying in 65h0m0s (5 left)
//   5     msg="retrying request" request="POST https://ca.test/order (status: 429)" timeout=65h0m0s remaining=5
//
// Since 5.10.1, lego logs the sleep after a POST in another way:
//
//   msg=Retry. error="acme: error: 429 :: POST :: https://ca.test/order :: …" duration=2d17h
#pragma once

#include <optional>
#include <string_view>

#include "base/time.h"

namespace shoal::certificates {

struct RequestedWait {
  bool is_rate_limit = false;  // True if the status was 429. Otherwise it was 503.
  Duration time{};
};

/// Returns the wait if lego's last line says that it sleeps for longer than it would of its own accord.
[[nodiscard]] std::optional<RequestedWait> requested_wait_in(std::string_view output);
/// Returns true if the last line is that of lego 5.10.1 or later, which sleeps after a POST has got this status.
[[nodiscard]] bool sleeps_after_post(std::string_view output, std::string_view status);

}  // namespace shoal::certificates
