// ReportResponder runs in a sidecar (the shoal process beside HAProxy), and responds to the commands `shoal routes`,
// `explain`, `doctor` and `maint` when they are run on another host. It builds a report on the first request, and
// caches the report while the command fetches it in parts, by gossip or through etcd. Retries are served from the
// cache, so a request to remove a route is executed only once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/sidecar_report.h"
#include "announce/report_codec.h"
#include "app/control/role_view.h"
#include "base/log.h"
#include "reactor/loop.h"
#include "route/questions.h"

namespace shoal::app {

/// Returns a report's wire format: the size of its JSON, a colon, and the JSON compressed with gossip's LZW.
[[nodiscard]] std::string pack_report(const admin::SidecarReport& report);
[[nodiscard]] std::optional<admin::SidecarReport> unpack_report(std::string_view packed);

/// Gives ReportResponder access to the sidecar's routes.
class RouteOwner {
 public:
  [[nodiscard]] virtual admin::RouteList list() const = 0;
  [[nodiscard]] virtual admin::RouteLookup look_up(std::string_view host_and_path) const = 0;
  /// Removes the route. Returns an error message, or an empty string on success.
  [[nodiscard]] virtual std::string remove_route(std::string_view route) = 0;
  /// Returns the reason, if any, why `remove_route` would fail. Does not remove the route.
  [[nodiscard]] virtual route::Objection objection_to_removal(std::string_view route) const = 0;
  /// Sets `proposal` and `refusal` in `out`, and changes nothing.
  virtual void review(route::Proposal proposal, admin::SidecarReport& out) const = 0;
  /// Carries out the request's wish, if it has one, and sets `maintenance` and `refusal` in `out`. `from` identifies
  /// the client in the log.
  virtual void change_maintenance(const admin::MaintenanceRequest& request, std::string_view from,
                                  admin::SidecarReport& out) = 0;

 protected:
  ~RouteOwner() = default;
};

class ReportResponder {
 public:
  /// `look_for_trouble` runs the checks of `shoal doctor`, and must result in one call of `on_findings`, at once or
  /// later. All arguments outlive this object.
  ReportResponder(reactor::Loop& loop, Log& log, std::function<void()> look_for_trouble);

  /// Until an owner is set, reports state that this sidecar manages no routes. The owner outlives this object.
  void set_route_owner(RouteOwner& owner) { routes_ = &owner; }
  /// `view` gives the verdicts about services, and outlives this object.
  void set_view(const RoleView& view) { view_ = &view; }
  /// Leaves the values of headers out of all reports, because one service must not learn another's secrets.
  void hide_options_of_tasks() { hides_options_of_tasks_ = true; }
  /// Builds the requested report, and calls `done` when `part` can return it. If the queue is full, the request is
  /// dropped and the client must retry. `from` identifies the client in the log. The report includes the findings for
  /// `shoal doctor` only if `is_trusted` is true.
  void prepare(const announce::ReportRequest& request, std::string_view from, bool is_trusted,
               std::function<void()> done);
  [[nodiscard]] announce::ReportPart part(const announce::ReportRequest& request, std::size_t bytes_max);
  /// Answers any question except kAskFindings at once, without the cache.
  [[nodiscard]] admin::SidecarReport report_routes(std::string_view question, std::string_view from);
  void on_findings(std::vector<admin::Finding> findings, std::vector<admin::FailedSidecar> failed_sidecars);

 private:
  using Text = std::shared_ptr<const std::string>;
  struct Waiting {
    announce::ReportRequest request;
    std::string from;
    std::function<void()> done;
  };
  struct Kept {
    std::uint64_t report = 0;
    Instant until;
    Text text;
  };

  void advance();
  void arm_timer();
  /// Gives `report` to every waiting request that asked `question`.
  void deliver(std::string_view question, const admin::SidecarReport& report);
  void keep(std::uint64_t report, Text text);
  [[nodiscard]] Kept* find(std::uint64_t report);

  reactor::Loop& loop_;
  Log& log_;
  RouteOwner* routes_ = nullptr;
  const RoleView* view_ = nullptr;
  bool hides_options_of_tasks_ = false;
  std::function<void()> look_for_trouble_;
  std::vector<Waiting> waiting_;  // Both `waiting_` and `kept_` are ordered oldest first.
  std::vector<Kept> kept_;
  bool awaits_findings_ = false;
  Instant next_report_at_{};
  reactor::Timer timer_;
};

}  // namespace shoal::app
