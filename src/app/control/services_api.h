// ServicesApi implements GET /v1/services. A sidecar (the shoal process beside HAProxy) answers with its own verdicts,
// and any other member with those of all sidecars that gossip reaches.
#pragma once

#include <memory>
#include <vector>

#include "admin/api_dispatcher.h"
#include "app/control/report_survey.h"
#include "app/control/role_view.h"

namespace shoal::app {

class ServicesApi {
 public:
  /// All arguments outlive this object.
  ServicesApi(reactor::Loop& loop, GossipDriver& gossip, const RoleView& view, ReportResponder& responder,
              HaproxyDirectory& haproxies, admin::ApiDispatcher& api);

  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return survey_ != nullptr && survey_->on_response(token, from, payload);
  }

 private:
  void ask_sidecars(admin::ApiReply reply);

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  ReportResponder& responder_;
  HaproxyDirectory& haproxies_;
  // Anybody may open the status page, so its questions have a survey of their own, and never delay a command's.
  std::unique_ptr<ReportSurvey> survey_;
  std::vector<admin::ApiReply> waiting_;
};

}  // namespace shoal::app
