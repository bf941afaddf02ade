// RouteService handles routes (a host and path that lead to a backend) in the sidecar beside HAProxy. It passes the
// routes that `shoal task` processes request to route::Router, publishes the granted routes to HAProxy, and reports to
// each task whether its routes work.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "admin/route_list.h"
#include "admin/sidecar_report.h"
#include "app/proxy/haproxy/loader_driver.h"
#include "app/proxy/haproxy/publisher.h"
#include "app/proxy/routes/mixed_backend_watch.h"
#include "route/questions.h"
#include "route/router.h"
#include "sidecar/routes/declared_routes.h"
#include "sidecar/routes/route_admission.h"
#include "sidecar/routes/version_follower.h"
#include "sidecar/runtime/route_judge.h"
#include "status/routes/protection_changes.h"
#include "status/routes/route_status.h"

namespace shoal::app {

class RouteService final : public sidecar::RouteJudge {
 public:
  /// Notifies sidecar::Core of the task records whose route status may have changed.
  using TellCore = std::function<void(std::span<const std::uint32_t> records)>;

  /// `reloads` is null except in `shoal proxy`. Arguments passed by reference or pointer must outlive this object.
  RouteService(reactor::Loop& loop, const config::Config& config, Log& log, const sidecar::Core& core,
               route::Router& router, LoaderDriver* reloads, TellCore tell_core);

  /// Stores the routes that a task declares in its announcement or etcd key. Call this before passing that announcement
  /// or key to sidecar::Core.
  void on_declared(sidecar::DeclaredRoutes::Key key, const route::Declaration& declaration,
                   sidecar::DeclaredRoutes::Stage stage);
  /// See sidecar::DeclaredRoutes::carry_over.
  void on_renamed(const sidecar::DeclaredRoutes::Key& from, const sidecar::DeclaredRoutes::Key& to) {
    declared_.carry_over(from, to);
  }
  /// Answers a task that wants to change its routes in a reload.
  void review(route::Proposal proposal, admin::SidecarReport& out) const;
  /// Call this at the end of each event loop iteration. `is_catching_up` is true while routes are still being fetched
  /// from other proxies or etcd, so that the route table is incomplete.
  void poll(bool is_catching_up, std::span<const haproxy::FileServer> file_servers);
  void set_revisions(sidecar::TaskRoles::RevisionOf of_rule) { admission_.roles().set_revisions(std::move(of_rule)); }
  void set_permits(sidecar::RouteAdmission::PermitOf permit_of) { admission_.set_permits(std::move(permit_of)); }
  void close() { publisher_.close(); }

  /// Returns the routes that were last given to the publisher. HAProxy may not have them yet.
  [[nodiscard]] const route::Routes& routes() const { return *routes_; }
  /// Returns true once the initial fetch of routes from other proxies and etcd has ended, and HAProxy has the result.
  [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }
  /// Returns true if HAProxy has the latest routes.
  [[nodiscard]] bool is_published() const { return has_caught_up_ && published_changes() == router_.changes(); }
  /// Returns why the routes do not reach HAProxy, or an empty string.
  [[nodiscard]] const std::string& fault() const { return publisher_.fault(); }
  /// Returns true if HAProxy has the latest routes, with the options of the versions that the rules have chosen.
  [[nodiscard]] bool is_current() const;
  [[nodiscard]] admin::RouteList list() const;
  [[nodiscard]] admin::RouteLookup look_up(std::string_view host_and_path, std::string_view port,
                                           const admin::RouteList& all) const;
  [[nodiscard]] std::size_t refused_tasks() const;
  /// Adds whether HAProxy has the route options of the chosen versions, and how their protection has changed.
  void amend(admin::BackendShares& shares) const;
  void add_blockers(admin::Blockers& out) const;
  [[nodiscard]] MixedBackendWatch& mixed_backends() { return mixed_; }

  [[nodiscard]] bool admits(const sidecar::TaskRecord& record, bool is_allowed, bool is_ready) override;
  [[nodiscard]] bool withholds(const sidecar::TaskRecord& record) override;
  void amend(const sidecar::TaskRecord& record, announce::Standing& standing) const override;

 private:
  class Snapshot;

  [[nodiscard]] std::shared_ptr<const Publication> make_snapshot();
  void on_published();
  void note_protection(const std::string& route, const route::Target& before, const route::Options& after);
  void tick();
  [[nodiscard]] std::uint64_t published_changes() const;
  [[nodiscard]] const route::Routes& published_routes() const;
  [[nodiscard]] status::RouteReport report() const;

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const sidecar::Core& core_;
  route::Router& router_;
  LoaderDriver* const reloads_;
  TellCore tell_core_;
  sidecar::DeclaredRoutes declared_;
  sidecar::RouteAdmission admission_;
  sidecar::VersionFollower follower_;
  status::ProtectionChanges protection_changes_;
  MixedBackendWatch mixed_;
  std::shared_ptr<const route::Routes> routes_;
  std::shared_ptr<const route::Routes> logged_routes_;
  Publisher publisher_;
  reactor::Timer timer_;
  std::uint64_t seen_changes_ = 0;
  std::vector<std::uint32_t> news_;  // These task records are waiting to be passed to `tell_core_`.
  const std::int64_t started_ms_;    // This is the Unix time at which this object was created.
  Instant sweep_at_{};
  std::optional<route::Names> unheard_;  // This is route::Knowledge::unheard, which is next worked out at `survey_at_`.
  Instant survey_at_{};
  bool has_caught_up_ = false;
};

}  // namespace shoal::app
