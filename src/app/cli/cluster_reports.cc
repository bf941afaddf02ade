#include "app/cli/cluster_reports.h"

#include "admin/api_error.h"
#include "app/cli/control_exchange.h"
#include "app/common/process.h"
#include "app/control/control_server.h"
#include "base/backoff.h"
#include "base/safe_text.h"

namespace shoal::app {
namespace {

// This exceeds the control server's own timeout, so that we receive its error response.
constexpr Duration kReportsWait = ControlServer::kAnswerMost + 3s;

Result<admin::ClusterReport> report_in(const Result<cli::ControlReply>& reply) {
  if (!reply.ok()) return Error{exit_code_without_reply(reply.error()), reply.error().message};
  admin::ClusterReport report;
  if (reply.value().status != 200 || !from_json(reply.value().body, report)) {
    return Error{reply.value().status == 403 ? cli::kExitFailed : cli::kExitTemporary,
                 plain_text(std::optional(admin::error_from_json(reply.value().status, reply.value().body).message)
                                .value_or(cli::kNoShoalAnswers))};
  }
  if (report.sidecars.empty() && !report.etcd_error.empty()) return Error{kExitUnavailable, report.etcd_error};
  return report;
}

Result<cli::ControlReply> ask_until_free(const std::string& socket, admin::ApiPath path, const std::string& body) {
  const Instant deadline = time_now() + kReportsWait;
  for (DoublingWait pause(10ms, 200ms);; pause_command(pause.take())) {
    Result<cli::ControlReply> reply = ask_control(socket, path, body, 0, kReportsWait);
    // The member responds with 503 while it is starting, or is relaying another command.
    if (!reply.ok() || reply.value().status != 503 || time_now() >= deadline) return reply;
  }
}

}  // namespace

Result<admin::ClusterReport> ask_sidecars(const std::string& observer_socket, std::string_view question) {
  const std::string body = to_json(admin::ReportsRequest{std::string(question)});
  return report_in(ask_until_free(observer_socket, "/v1/reports", body));
}

Result<admin::ClusterReport> ask_about_maintenance(const std::string& socket,
                                                   const admin::MaintenanceRequest& request) {
  const Result<cli::ControlReply> reply = ask_until_free(socket, "/v1/maintenance", to_json(request));
  if (!reply.ok() || reply.value().status != 404) return report_in(reply);
  return Error{cli::kExitFailed,
               "the running shoal is too old for the maintenance of a backend; name a member with --join"};
}

}  // namespace shoal::app
