#include "app/control/services_api.h"

#include <cstddef>
#include <utility>

namespace shoal::app {
namespace {

constexpr std::size_t kServiceRepliesMax = 128;

}  // namespace

ServicesApi::ServicesApi(reactor::Loop& loop, GossipDriver& gossip, const RoleView& view, ReportResponder& responder,
                         HaproxyDirectory& haproxies, admin::ApiDispatcher& api)
    : loop_(loop), gossip_(gossip), responder_(responder), haproxies_(haproxies) {
  responder.set_view(view);
  api.handle("/v1/services", [this, &view](const admin::ApiRequest&, admin::ApiReply reply) {
    std::optional<admin::Services> own = view.services(loop_.now());
    if (!own) return ask_sidecars(reply);
    own->sidecars.emplace_back(gossip_.name());
    reply.json(to_json(*own));
  });
}

void ServicesApi::ask_sidecars(admin::ApiReply reply) {
  if (waiting_.size() == kServiceRepliesMax)
    return reply.fail(503, "too many clients wait for the sidecars; try again");
  waiting_.push_back(reply);
  if (survey_ == nullptr) {
    survey_ = std::make_unique<ReportSurvey>(loop_, gossip_, responder_, haproxies_, ReportSurvey::Lane::kServices);
  }
  if (survey_->is_busy()) return;
  // A question through etcd writes a key, which a visitor of the page must not cause.
  survey_->begin(admin::kAskServices, nullptr, [this](const admin::ClusterReport& report) {
    const std::string json = to_json(merge_services(report));
    for (const admin::ApiReply& each : std::exchange(waiting_, {})) each.json(json);
  });
}

}  // namespace shoal::app
