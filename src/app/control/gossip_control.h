// The control socket of a running node, with the handlers that every role has. A role adds its own through `api`.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "admin/event_ring.h"
#include "app/control/call_server.h"
#include "app/control/control_server.h"
#include "app/control/haproxy_directory.h"
#include "app/control/maintenance_api.h"
#include "app/control/query_client.h"
#include "app/control/renew_api.h"
#include "app/control/report_responder.h"
#include "app/control/role_view.h"
#include "app/control/server_queries.h"
#include "app/control/servers_api.h"
#include "app/control/services_api.h"
#include "app/control/share_service.h"
#include "app/control/stall_report.h"
#include "app/control/status_desk.h"
#include "app/control/steer_api.h"
#include "app/control/token_api.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

class GossipControl {
 public:
  /// `view` answers for the role; it must outlive this.
  GossipControl(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip, RoleView& view,
                SteerApi::SteerSelf steer_self);
  ~GossipControl() { log_.set_keeper(nullptr, nullptr); }
  GossipControl(const GossipControl&) = delete;
  GossipControl& operator=(const GossipControl&) = delete;

  /// Listens, for HTTP too where that is set. REQUIRES: gossip is bound. The error names the setting. `number` takes
  /// the place of gossip's port in the socket's name where gossip is off. A proxy goes on without HTTP, and retries.
  [[nodiscard]] Result<void> open(std::uint16_t number = config::kGossipPort);
  void close() {
    http_timer_.stop();
    server_.close();
  }
  /// As GossipHandler::on_response; false when the answer is not to a question of this class.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return queries_.on_response(token, from, payload) || haproxies_.on_response(token, from, payload) ||
           shares_.on_response(token, from, payload) || maintenance_api_.on_response(token, from, payload) ||
           services_api_.on_response(token, from, payload);
  }
  /// As GossipHandler::on_member.
  void on_member(const serf::MemberEvent& event, const serf::Member* member) {
    haproxies_.on_member(event, member);
    shares_.on_member(event.name, member);
  }
  /// As GossipHandler::on_query; false when the query is the role's own.
  [[nodiscard]] bool on_query(std::uint64_t ref, const serf::QueryEvent& query);
  [[nodiscard]] HaproxyDirectory& haproxies() { return haproxies_; }
  [[nodiscard]] ShareService& shares() { return shares_; }
  [[nodiscard]] QueryClient& queries() { return queries_; }
  [[nodiscard]] ServersApi& servers_api() { return servers_api_; }
  [[nodiscard]] ServersResponder& servers_responder() { return servers_responder_; }
  [[nodiscard]] ReportResponder& report_responder() { return report_responder_; }
  [[nodiscard]] ReportSurvey& report_survey() { return maintenance_api_.survey(); }
  /// Grows with each line of the log, whatever its level is set to.
  [[nodiscard]] std::uint64_t events() const { return events_.next(); }
  [[nodiscard]] RenewApi& renewals() { return renew_api_; }
  [[nodiscard]] admin::ApiDispatcher& api() { return api_; }

 private:
  [[nodiscard]] Result<void> check_needs(admin::Needs needs) const;
  void tell_report(std::uint64_t ref, const serf::QueryEvent& query, const announce::ReportRequest& request);
  void open_proxy_http();
  void find_trouble_for_report();
  void serve_commands_with_tokens();
  void limit_to_own_token();
  void answer_reports(const std::string& question, admin::ApiReply reply);
  [[nodiscard]] std::vector<std::string> backends_of_task(std::string_view name) const;
  void answer_metrics(admin::ApiReply reply);

  reactor::Loop& loop_;
  const std::int64_t started_ms_;  // Unix time.
  const config::Config& config_;
  Log& log_;
  admin::EventRing events_;
  GossipDriver& gossip_;
  RoleView& view_;
  admin::ApiDispatcher api_;
  ControlServer server_;
  HaproxyDirectory haproxies_;
  StatusDesk status_;
  QueryClient queries_;
  ServersResponder servers_responder_;
  ReportResponder report_responder_;
  ShareService shares_;
  ServersApi servers_api_;
  ServicesApi services_api_;
  SteerApi steer_api_;
  RenewApi renew_api_;
  MaintenanceApi maintenance_api_;
  StallReport stalls_;
  std::uint32_t http_failures_ = 0;
  reactor::Timer http_timer_{loop_, [this] { open_proxy_http(); }};
  // Only a sidecar that checks tokens has these two.
  std::unique_ptr<TokenApi> token_api_;
  std::unique_ptr<CallServer> calls_;
};

}  // namespace shoal::app
