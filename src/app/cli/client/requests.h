// Lists the requests whose answers commands work with, and their timeouts. A command that only prints one answer needs
// no row, and writes {"/v1/keys"}. All requests have the same exit codes, which cli/client/control_reply.h gives.
#pragma once

#include "admin/endpoints.h"
#include "app/common/process.h"
#include "app/control/control_server.h"
#include "base/time.h"
#include "cli/client/control_reply.h"

namespace shoal::app {

struct Request {
  admin::ApiPath path;
  // The default exceeds the control server's own timeout, so that we receive its error response.
  Duration timeout = ControlServer::kAnswerMost + 3s;
  bool retries_busy = false;  // If this is true, a 503 is retried until `timeout` has passed.

  [[nodiscard]] constexpr Request within(Duration time) const {
    Request request = *this;
    request.timeout = time;
    return request;
  }
};

namespace request {

// These read what one shoal knows by itself.
inline constexpr Request kStatus{"/v1/status", 5s};
inline constexpr Request kServers{"/v1/servers", 5s};
inline constexpr Request kEvents{"/v1/events", 5s};
inline constexpr Request kFindings{"/v1/findings", 5s};
inline constexpr Request kMembers{"/v1/members", 5s};

// A member may take 4 s to collect the server lists of all sidecars.
inline constexpr Request kSurvey{"/v1/survey", 6s};

// A member relays these to a task, and reports after about 5 s that the task does not answer.
inline constexpr Request kSteer{"/v1/steer", 7s};
inline constexpr Request kRenew{"/v1/renew", 7s};

// The timeout is twice the 3 s that a member may take to query all sidecars.
inline constexpr Request kShare{"/v1/share", 6s};

// A member relays these to all sidecars. It answers 503 while it is starting, or is relaying another command.
inline constexpr Request kReports{.path = "/v1/reports", .retries_busy = true};
inline constexpr Request kMaintenance{.path = "/v1/maintenance", .retries_busy = true};

// A task relays this to all sidecars.
inline constexpr Request kServices{"/v1/services"};

inline constexpr Request kRoutes{"/v1/routes", 5s};
inline constexpr Request kRouteRemoval{"/v1/routes/remove", 5s};
inline constexpr Request kRouteLookup{"/v1/routes/lookup", 5s};

// The proxy repeats its handshakes before it answers.
inline constexpr Request kCertificates{"/v1/certificates", 10s};
inline constexpr Request kCertificateRenewal{"/v1/certificates/renew", 10s};

}  // namespace request
}  // namespace shoal::app
