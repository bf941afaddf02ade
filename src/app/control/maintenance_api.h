// MaintenanceApi implements the endpoint of `shoal maint --backend` and `shoal ready --backend`. Any member passes the
// request on to every sidecar, and returns their reports. Only the proxies store the state.
#pragma once

#include <memory>
#include <string_view>

#include "admin/api_dispatcher.h"
#include "app/control/report_responder.h"
#include "app/control/report_survey.h"
#include "app/control/share_service.h"

namespace shoal::app {

class MaintenanceApi {
 public:
  /// `responder` answers for this node if it is a sidecar. All references outlive this object.
  MaintenanceApi(reactor::Loop& loop, GossipDriver& gossip, ReportResponder& responder, const ShareService& shares,
                 admin::ApiDispatcher& api);

  /// Returns the survey, which the endpoint /v1/reports shares with this one.
  [[nodiscard]] ReportSurvey& survey();
  /// Returns false if the response belongs to another query.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return survey_ != nullptr && survey_->on_response(token, from, payload);
  }

 private:
  reactor::Loop& loop_;
  GossipDriver& gossip_;
  ReportResponder& responder_;
  HaproxyDirectory& haproxies_;
  std::unique_ptr<ReportSurvey> survey_;  // Most members never need a survey, so it is created on first use.
};

}  // namespace shoal::app
