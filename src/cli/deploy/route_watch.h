// RouteWatch follows what a deployment does to its backend's routes. It reports changes of their protection, notices if
// a new protection turns most clients away, and knows which routes a failed deployment should take back.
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

namespace shoal::cli {

class RouteWatch {
 public:
  /// `options` must outlive this object.
  explicit RouteWatch(const DeployOptions& options) : options_(options) {}

  /// Call this with the routes of all proxies, before the deployment's first change.
  void set_first_routes(const admin::RouteList& routes);
  /// Returns the notes for the user that are new.
  [[nodiscard]] std::vector<std::string> on_snapshot(Instant now, const DeploySnapshot& snapshot);

  /// Returns the backend's routes that did not exist at the start, or none if those are unknown.
  [[nodiscard]] std::vector<std::string> added_routes(const admin::RouteList& routes) const;
  /// Returns true if a task of the new version was seen to answer most of its requests well.
  [[nodiscard]] bool has_served() const { return has_served_; }

 private:
  /// A Period counts the requests that have reached the backend's tasks under one revision of its rule.
  struct Period {
    std::uint64_t revision = 0;
    Instant began_at{};
    std::uint64_t first_count = 0;
    Duration length{};
    std::uint64_t requests = 0;
  };

  /// Returns a warning if far fewer requests reach the tasks than before the protection was tightened.
  [[nodiscard]] std::string check_requests(Instant now, const admin::ShareAnswer& shares);

  const DeployOptions& options_;
  std::optional<std::set<std::string>> first_routes_;
  std::optional<std::uint64_t> first_revision_;
  std::set<std::string> told_;
  Period before_;
  Period current_;
  bool has_served_ = false;
  bool has_warned_ = false;
};

}  // namespace shoal::cli
