// Routing owns the parts of a sidecar (the shoal process beside HAProxy) that manage routes. In `shoal proxy` it also
// owns the parts that manage HAProxy's configuration and certificates.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "admin/api_dispatcher.h"
#include "admin/servers.h"
#include "admin/shares.h"
#include "admin/status.h"
#include "app/control/report_responder.h"
#include "app/proxy/auth/auth_watch.h"
#include "app/proxy/auth/password_server.h"
#include "app/proxy/certificates/https_service.h"
#include "app/proxy/cold_start.h"
#include "app/proxy/haproxy/loader_driver.h"
#include "app/proxy/memory/memory_guard.h"
#include "app/proxy/routes/known_peers.h"
#include "app/proxy/routes/route_peers.h"
#include "app/proxy/routes/route_service.h"
#include "proxy/backend_tables.h"

namespace shoal::app {

class Routing final : public RouteOwner {
 public:
  /// All arguments must outlive this object.
  Routing(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip);

  /// Loads the saved routes from the file haproxy.route_map. An error message includes the path and how to fix the
  /// problem.
  [[nodiscard]] Result<void> open();
  /// Call this before any of the methods below. REQUIRES: writer.follow(core) has been called.
  void start(const sidecar::Core& core, ConfigWriter& writer, RouteService::TellCore tell_core);
  /// Call this after start(), and whenever the secret changes.
  void set_cookie_secret(const std::string& secret) {
    if (reloads_ != nullptr) reloads_->set_cookie_secret(secret);
  }
  void handle_requests(admin::ApiDispatcher& api);
  [[nodiscard]] RouteService& route_service() { return *route_service_; }
  /// Returns null except in `shoal proxy`.
  [[nodiscard]] const LoaderDriver* reloads() const { return reloads_.get(); }
  [[nodiscard]] route::Router& router() { return router_; }

  // The next three methods receive gossip events. Call them before passing the same event to sidecar::Core. A result of
  // true means that the message was consumed and must not be passed to other handlers.
  void on_member(std::string_view name, const serf::Member* member);
  [[nodiscard]] bool on_query(std::uint64_t ref, const serf::QueryEvent& query);
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload);

  /// Call this at the end of each event loop iteration. `awaits_etcd` is true while the sidecar is still waiting to
  /// read the routes stored in etcd.
  void poll(bool awaits_etcd);
  /// Call this after poll(), once gossip has started.
  void follow_cold_start(ColdStart::Etcd etcd);
  /// Call this after SIGHUP has reloaded the settings.
  void on_hangup();
  void close();

  [[nodiscard]] bool has_caught_up() const { return route_service_->has_caught_up(); }
  [[nodiscard]] bool is_reloading() const { return reloads_ != nullptr && reloads_->is_loading(); }
  [[nodiscard]] sidecar::OwnReload reload_stage() const;
  [[nodiscard]] admin::RouteList list() const override;
  /// Is like list(), but leaves out what concerns certificates.
  [[nodiscard]] admin::RouteList list_states() const;
  [[nodiscard]] admin::RouteLookup look_up(std::string_view host_and_path) const override;
  [[nodiscard]] std::string remove_route(std::string_view route) override;
  [[nodiscard]] route::Objection objection_to_removal(std::string_view route) const override {
    return route::objection_to_removal(router_.facts(), router_.in_force(), route);
  }
  void review(route::Proposal proposal, admin::SidecarReport& out) const override {
    route_service_->review(std::move(proposal), out);
  }
  void change_maintenance(const admin::MaintenanceRequest& request, std::string_view from,
                          admin::SidecarReport& out) override;
  // The next two methods add to the sidecar's reports what only the routes can tell.
  void amend(std::vector<admin::Server>& servers) const;
  void amend(admin::BackendShares& shares) const;
  /// Counts all old HAProxy processes of `shoal proxy`, of which the sidecar itself tracks only a few.
  void amend(admin::SidecarStatus& status) const;
  void add_blockers(admin::Blockers& out) const;
  /// Repeats the handshakes and the probes of authentication servers that the findings rest on, and then calls `done`.
  void prepare_findings(const std::function<void()>& done);
  void find_trouble(std::vector<admin::Finding>& out) const;
  /// `all` is the result of list_states().
  void measure(const admin::RouteList& all, admin::Exposition& out) const;

 private:
  void serve_passwords();
  void on_announcement(std::string_view node, Bytes payload);
  /// Returns the hosts that have tasks or a fixed route. With `needs_https`, routes with the option plain_http do not
  /// count.
  [[nodiscard]] std::set<std::string> served_hosts(bool needs_https = false) const;
  /// Returns the hosts of all routes, with or without tasks.
  [[nodiscard]] std::set<std::string> routed_hosts() const;
  [[nodiscard]] HttpsReport https_report() const;
  /// Returns an error message, or an empty string on success.
  [[nodiscard]] std::string grant_wish(const admin::MaintenanceRequest& request, std::string_view from);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  GossipDriver& gossip_;
  const ConfigWriter* writer_ = nullptr;
  route::Router router_;
  RoutePeers peers_;
  proxy::BackendTables tables_{config_, log_, router_};
  std::unique_ptr<LoaderDriver> reloads_;  // This is null except in `shoal proxy`.
  std::unique_ptr<RouteService> route_service_;
  std::unique_ptr<HttpsService> https_;        // This is null unless proxy.https is set.
  std::unique_ptr<AuthWatch> auth_;            // This is null except in `shoal proxy`.
  std::unique_ptr<PasswordServer> passwords_;  // This is null until proxy.auth has passwords.
  std::unique_ptr<KnownPeers> known_peers_;    // This is null except in `shoal proxy`.
  std::unique_ptr<MemoryGuard> memory_;        // This is null except in `shoal proxy`.
  std::unique_ptr<ColdStart> cold_start_;      // This is null unless HAProxy has waited for this sidecar.
  const route::Routes* seen_routes_ = nullptr;
  bool is_closed_ = false;
};

}  // namespace shoal::app
