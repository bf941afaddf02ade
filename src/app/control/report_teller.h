// A sidecar's answers to `shoal routes`, `explain` and `doctor` from outside the cluster. It makes a report for the
// first request, and keeps it while the asker fetches the parts, by gossip or through etcd. A repeated request
// therefore never removes a route twice.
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
#include "base/log.h"
#include "reactor/loop.h"
#include "route/router.h"

namespace shoal::app {

/// Returns a report as it travels: the size of its JSON, a colon, and the JSON compressed with gossip's LZW.
[[nodiscard]] std::string pack_report(const admin::SidecarReport& report);
[[nodiscard]] std::optional<admin::SidecarReport> unpack_report(std::string_view packed);

/// What a report needs from a sidecar that keeps routes.
class RouteOwner {
 public:
  [[nodiscard]] virtual admin::RouteList list() const = 0;
  [[nodiscard]] virtual admin::RouteLookup look_up(std::string_view host_and_path) const = 0;
  /// Returns why the route cannot be removed, or an empty text.
  [[nodiscard]] virtual std::string remove_route(std::string_view route) = 0;
  /// Returns what `remove_route` would object, and changes nothing.
  [[nodiscard]] virtual route::Router::Objection objection_to_removal(std::string_view route) const = 0;

 protected:
  ~RouteOwner() = default;
};

class ReportTeller {
 public:
  /// `look_for_trouble` leads to one call of `on_findings`, at once or later. All arguments outlive this object.
  ReportTeller(reactor::Loop& loop, Log& log, std::function<void()> look_for_trouble);

  /// Without an owner, the reports say that this sidecar keeps no routes. The owner outlives this object.
  void set_route_owner(RouteOwner& owner) { routes_ = &owner; }
  /// Calls `done` when `part` can answer the request. If too many requests wait, it drops this one, and the asker
  /// repeats it. `from` names the asker in the log. Without `is_trusted` the report has no findings.
  void prepare(const announce::ReportRequest& request, std::string_view from, bool is_trusted,
               std::function<void()> done);
  [[nodiscard]] announce::ReportPart part(const announce::ReportRequest& request, std::size_t bytes_max);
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
  [[nodiscard]] admin::SidecarReport report_routes(std::string_view question, std::string_view from);
  /// Gives the report to all who wait with this question.
  void deliver(std::string_view question, const admin::SidecarReport& report);
  void keep(std::uint64_t report, Text text);
  [[nodiscard]] Kept* find(std::uint64_t report);

  reactor::Loop& loop_;
  Log& log_;
  RouteOwner* routes_ = nullptr;
  std::function<void()> look_for_trouble_;
  std::vector<Waiting> waiting_;  // The oldest comes first, as in `kept_`.
  std::vector<Kept> kept_;
  bool awaits_findings_ = false;
  Instant next_report_at_{};
  reactor::Timer timer_;
};

}  // namespace shoal::app
