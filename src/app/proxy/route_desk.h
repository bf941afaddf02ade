// Between the sidecar's records and route::Router: passes on what tasks claim, publishes the routes, and tells each
// task whether its routes work.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "admin/route_list.h"
#include "app/proxy/mixed_backend_watch.h"
#include "app/proxy/proxy_reloads.h"
#include "app/proxy/publisher.h"
#include "route/router.h"
#include "sidecar/runtime/route_judge.h"
#include "status/declared_routes.h"
#include "status/route_admission.h"
#include "status/route_status.h"

namespace shoal::app {

class RouteDesk final : public sidecar::RouteJudge {
 public:
  /// Gives the core the records of which there is something new to say.
  using TellCore = std::function<void(std::span<const std::uint32_t> records)>;

  /// `reloads` is null in a plain sidecar. All outlive this.
  RouteDesk(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
            route::Router& router, ProxyReloads* reloads, TellCore tell_core);

  /// Before the core hears of that announcement or key.
  void on_declared(status::DeclaredRoutes::Key key, const route::Declaration& declaration);
  /// At the end of each turn. `is_catching_up`: the table is only a part of what other proxies have.
  void poll(bool is_catching_up);
  void close() { publisher_.close(); }

  /// As they were last given to the publisher.
  [[nodiscard]] const route::Routes& routes() const { return *routes_; }
  /// HAProxy has had all routes that other proxies knew at the start.
  [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }
  [[nodiscard]] admin::RouteList list() const;
  [[nodiscard]] admin::RouteLookup look_up(std::string_view host_and_path, const admin::RouteList& all) const;
  [[nodiscard]] std::size_t refused_tasks() const;
  void add_blockers(admin::Blockers& out) const;
  [[nodiscard]] MixedBackendWatch& mixed_backends() { return mixed_; }

  [[nodiscard]] bool admits(const sidecar::TaskRecord& record, bool is_allowed, bool is_ready) override;
  void amend(const sidecar::TaskRecord& record, announce::Standing& standing) const override;

 private:
  class Snapshot;

  [[nodiscard]] std::shared_ptr<const Publication> make_snapshot();
  void on_published();
  void tick();
  [[nodiscard]] const route::Routes& published_routes() const;
  [[nodiscard]] status::RouteReport report() const;

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core& core_;
  route::Router& router_;
  ProxyReloads* const reloads_;
  TellCore tell_core_;
  status::DeclaredRoutes declared_;
  status::RouteAdmission admission_;
  MixedBackendWatch mixed_;
  std::shared_ptr<const route::Routes> routes_;
  std::shared_ptr<const route::Routes> logged_routes_;
  Publisher publisher_;
  reactor::Timer timer_;
  std::uint64_t seen_changes_ = 0;
  std::vector<std::uint32_t> news_;  // For the core.
  const std::int64_t started_ms_;    // Unix time.
  Instant sweep_at_{};
  bool has_caught_up_ = false;
};

}  // namespace shoal::app
