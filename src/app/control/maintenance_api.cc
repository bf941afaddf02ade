#include "app/control/maintenance_api.h"

namespace shoal::app {

MaintenanceApi::MaintenanceApi(reactor::Loop& loop, GossipDriver& gossip, ReportResponder& responder,
                               const ShareService& shares, admin::ApiDispatcher& api)
    : loop_(loop), gossip_(gossip), responder_(responder), haproxies_(shares.haproxies()) {
  api.handle("/v1/maintenance", [this, &shares](const admin::ApiRequest& request, admin::ApiReply reply) {
    if (survey().is_busy()) return reply.fail(503, "another command is waiting for the sidecars; try again");
    survey().begin(question_of(request.body_as<admin::MaintenanceRequest>()), shares.store(),
                   [reply](const admin::ClusterReport& report) { reply.json(to_json(report)); });
  });
}

ReportSurvey& MaintenanceApi::survey() {
  if (survey_ == nullptr) survey_ = std::make_unique<ReportSurvey>(loop_, gossip_, responder_, haproxies_);
  return *survey_;
}

}  // namespace shoal::app
