// RouteWatch follows what a deployment does to its backend's routes. It reports changes of their protection, notices if
// a stricter option turns most clients away, and knows which routes a failed deployment should take back.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "admin/route_list.h"
#include "base/time.h"
#include "cli/deploy/deploy_options.h"
#include "cli/deploy/deploy_tasks.h"
#include "cli/share/refusal_watch.h"

namespace shoal::cli {

class RouteWatch {
 public:
  /// `options` must outlive this object.
  explicit RouteWatch(const DeployOptions& options) : options_(options), refusals_(options.backend) {}

  /// Call this with the routes of all proxies, before the deployment's first change.
  void set_first_routes(const admin::RouteList& routes);
  /// Returns the notes for the user that are new.
  [[nodiscard]] std::vector<std::string> on_snapshot(Instant now, const DeploySnapshot& snapshot);

  /// Returns the backend's routes that did not exist at the start, or none if those are unknown. Leaves out the routes
  /// that a proxy has decided to keep.
  [[nodiscard]] std::vector<std::string> added_routes(const admin::RouteList& routes) const;
  /// Returns true if a task of the new version was seen to answer most of its requests well.
  [[nodiscard]] bool has_served() const { return has_served_; }
  /// Returns why the old tasks must keep running so that a rollback stays possible, or an empty string.
  [[nodiscard]] std::string why_keep_old() const;

 private:
  const DeployOptions& options_;
  std::optional<std::set<std::string>> first_routes_;
  std::optional<std::uint64_t> first_revision_;
  std::set<std::string> told_;
  std::set<std::string> kept_routes_;  // A proxy has found that it cannot remove these routes safely.
  RefusalWatch refusals_;
  bool has_served_ = false;
  bool has_warned_ = false;
};

}  // namespace shoal::cli
