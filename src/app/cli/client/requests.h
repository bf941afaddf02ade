// Lists the requests whose answers commands work with. A row gives the request's timeout, its exit codes, and its
// message for a shoal that is too old. A command that only prints one answer needs no row, and writes {"/v1/keys"}.
//
// Exit codes are released, so a row keeps the codes that its commands have always had.
#pragma once

#include <string_view>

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
  cli::ExitCodes exit_codes{};
  std::string_view too_old{};  // If this is not empty, a 404 means that the shoal is too old, and the exit code is 1.
  bool retries_busy = false;   // If this is true, a 503 is retried until `timeout` has passed.

  [[nodiscard]] constexpr Request within(Duration time) const {
    Request request = *this;
    request.timeout = time;
    return request;
  }
};

namespace request {

inline constexpr cli::ExitCodes kAllFailed{.later = cli::kExitFailed};
inline constexpr cli::ExitCodes kAllUnavailable{kExitUnavailable, kExitUnavailable, kExitUnavailable, kExitUnavailable};

// These read what one shoal knows by itself.
inline constexpr Request kStatus{"/v1/status", 5s, kAllUnavailable};
inline constexpr Request kServers{"/v1/servers", 5s, kAllUnavailable};
inline constexpr Request kEvents{"/v1/events", 5s, kAllUnavailable};
inline constexpr Request kFindings{"/v1/findings", 5s, kAllUnavailable};
inline constexpr Request kMembers{"/v1/members", 5s, {kExitUnavailable, kExitUnavailable, kExitUnavailable}};

// These two make a ClusterSnapshot. A member may take 4 s to collect the server lists of all sidecars.
inline constexpr cli::ExitCodes kSnapshotCodes{.denied = cli::kExitTemporary, .refused = cli::kExitTemporary};
inline constexpr std::string_view kTooOld =
    "the running shoal is too old for this command; ask a newer one, or use --join";
inline constexpr Request kSurvey{"/v1/survey", 6s, kSnapshotCodes, kTooOld};
inline constexpr Request kSurveyMembers{"/v1/members", 6s, kSnapshotCodes, kTooOld};

// A member relays these to a task, and reports after about 5 s that the task does not answer.
inline constexpr Request kSteer{"/v1/steer", 7s};
inline constexpr Request kRenew{"/v1/renew", 7s, {}, kTooOld};

// The timeout is twice the 3 s that a member may take to query all sidecars.
inline constexpr Request kShare{"/v1/share", 6s, {}, "the running shoal is too old for shares; ask a newer one"};

// A member relays these to all sidecars. It answers 503 while it is starting, or is relaying another command.
inline constexpr cli::ExitCodes kReportCodes{.refused = cli::kExitTemporary, .garbled = cli::kExitTemporary};
inline constexpr Request kReports{.path = "/v1/reports", .exit_codes = kReportCodes, .retries_busy = true};
inline constexpr Request kMaintenance{
    .path = "/v1/maintenance",
    .exit_codes = kReportCodes,
    .too_old = "the running shoal is too old for the maintenance of a backend; name a member with --join",
    .retries_busy = true};

inline constexpr std::string_view kTooOldForRoutes =
    "the running shoal is too old for this question about routes; ask a newer one";
inline constexpr Request kRoutes{"/v1/routes", 5s, kAllFailed, kTooOldForRoutes};
inline constexpr Request kRouteRemoval{"/v1/routes/remove", 5s, kAllFailed, kTooOldForRoutes};
inline constexpr Request kRouteLookup{"/v1/routes/lookup", 5s, kAllFailed, kTooOldForRoutes};

// The proxy repeats its handshakes before it answers.
inline constexpr std::string_view kTooOldForHttps = "the running shoal is too old for this command; restart it";
inline constexpr Request kCertificates{"/v1/certificates", 10s, kAllFailed, kTooOldForHttps};
inline constexpr Request kCertificateRenewal{"/v1/certificates/renew", 10s, kAllFailed, kTooOldForHttps};

}  // namespace request
}  // namespace shoal::app
