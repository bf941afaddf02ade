// ServersApi implements the endpoints that list servers. /v1/servers returns the list of one sidecar, and /v1/survey
// returns the lists of all sidecars. A sidecar is the shoal process beside HAProxy.
#pragma once

#include <functional>
#include <vector>

#include "admin/api_dispatcher.h"
#include "app/control/query_client.h"
#include "app/control/server_queries.h"
#include "app/control/share_service.h"
#include "app/control/status_desk.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

class ServersApi {
 public:
  /// All arguments outlive this object. `shares` provides the etcd client, for sidecars that gossip cannot reach.
  ServersApi(reactor::Loop& loop, const config::Config& config, GossipDriver& gossip, QueryClient& queries,
             StatusDesk& status, ServersResponder& responder, const ShareService& shares, admin::ApiDispatcher& api);

  /// Collects the servers of the other sidecars that gossip reaches, up to ServersSurvey::kSidecarsMax sidecars.
  void ask_all_sidecars(ServersSurvey::Done done);

  using OnSurvey = std::function<void(ServersSurvey::Lists)>;
  /// Collects the list of every sidecar, by gossip and through etcd. A sidecar that gives none has an error instead.
  void survey(OnSurvey done);

 private:
  struct SurveyRound;

  /// Returns the other sidecars that are alive and support the gossip query `servers`.
  [[nodiscard]] std::vector<const serf::Member*> sidecars_to_ask() const;
  void list_own(admin::ApiReply reply);
  void ask_one_sidecar(admin::ApiReply reply);
  void add_to_survey(SurveyRound& round, const ServersSurvey::Lists& lists);
  void answer_survey(const OnSurvey& done, ServersSurvey::Lists lists, const admin::Haproxies& haproxies);

  reactor::Loop& loop_;
  const config::Config& config_;
  GossipDriver& gossip_;
  StatusDesk& status_;
  ServersResponder& responder_;
  const ShareService& shares_;
  ServersSurvey one_sidecar_;
  ServersSurvey all_sidecars_;
};

}  // namespace shoal::app
