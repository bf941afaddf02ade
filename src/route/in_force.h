// InForce keeps the routes in force, and HAProxy's map of them. After a change, it resolves only the group of routes
// that the change can affect (resolve.h). The result is always the same as if it had resolved all routes.
#pragma once

#include <string>
#include <string_view>

#include "route/facts.h"
#include "route/route_map.h"

namespace shoal::route {

class InForce {
 public:
  // Before update(), the caller must name each route and each backend whose facts have changed. If a route has changed
  // its backend, that includes the former one.
  void touch_route(std::string_view route) { touched_routes_.emplace(route); }
  void touch_backend(const std::string& backend) { touched_backends_.insert(backend); }
  void touch_all() { touch_route(kAnyHost); }
  void update(const Facts& facts);

  [[nodiscard]] const Routes& routes() const { return routes_; }
  /// Returns the entries of the map, in the form that haproxy.cfg expects under the rules.
  [[nodiscard]] const MapEntries& map() const { return map_; }

 private:
  /// Returns false if all routes have to be resolved instead.
  [[nodiscard]] bool update_group(const Facts& facts, const Names& group);
  /// Replaces the entries of a group's routes. Returns false if the whole map has to be built instead.
  [[nodiscard]] bool update_map(const Rules& rules, const Routes& before, const Routes& after);

  Routes routes_;
  MapEntries map_;
  bool shares_copies_ = false;  // This is Resolution::shares_copies for all routes.
  Names touched_routes_;
  Names touched_backends_;
};

}  // namespace shoal::route
