#include "app/cli/cluster_reports.h"

#include "app/cli/control_exchange.h"
#include "app/common/process.h"
#include "app/control/control_server.h"
#include "base/safe_text.h"

namespace shoal::app {

Result<admin::ClusterReport> ask_sidecars(const std::string& observer_socket, std::string_view question) {
  // Wait longer than the control server's own timeout, so that we receive its error response.
  const Result<cli::ControlReply> reply =
      ask_control(observer_socket, "/v1/reports", to_json(admin::ReportsRequest{std::string(question)}), 0,
                  ControlServer::kAnswerMost + 3s);
  if (!reply.ok()) return Error{exit_code_without_reply(reply.error()), reply.error().message};
  admin::ClusterReport report;
  if (reply.value().status != 200 || !from_json(reply.value().body, report)) {
    return Error{cli::kExitTemporary,
                 plain_text(admin::error_from_json(reply.value().body).value_or(cli::kNoShoalAnswers))};
  }
  if (report.sidecars.empty() && !report.etcd_error.empty()) return Error{kExitUnavailable, report.etcd_error};
  return report;
}

}  // namespace shoal::app
