// VersionFollower keeps the options of the routes with the versions that the operator has chosen, and orders the
// changes in HAProxy so that no task gets a request without its protection:
//
//   to add a protection    1. HAProxy's map gets it.  2. The servers that need it are opened.
//   to lift a protection   1. The servers that need it are closed, in HAProxy and in haproxy.cfg.  2. The map loses it.
//
// A switch between two protected versions does both, so for a moment a client has to pass both protections.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "haproxy/config/config_template.h"
#include "route/router.h"
#include "sidecar/core.h"
#include "sidecar/routes/route_admission.h"

namespace shoal::sidecar {

class VersionFollower {
 public:
  /// All arguments must outlive this object.
  VersionFollower(const Core& core, route::Router& router, RouteAdmission& admission)
      : core_(core), router_(router), admission_(admission) {}

  struct HaproxyState {
    std::uint64_t published_changes = 0;  // This was route::Router::changes() when HAProxy's map was made.
    std::span<const haproxy::FileServer> file_servers{};
    bool is_loading = false;  // True while a new HAProxy process may be reading the files.
  };
  /// Call this in each iteration of the event loop. Appends to `news` the task records that the core must judge again.
  void poll(std::int64_t unix_ms, const HaproxyState& haproxy, std::vector<std::uint32_t>& news);
  /// Returns true if something has changed since the last poll(), so that the event loop must run again.
  [[nodiscard]] bool is_due(std::uint64_t published_changes) const;
  /// Returns true if HAProxy does not have the route options that the backend's rule asks for yet.
  [[nodiscard]] bool is_behind(std::string_view backend) const;

 private:
  /// Inputs holds a counter of each thing that poll() depends on, apart from the servers' states.
  struct Inputs {
    std::uint64_t servers = 0;
    std::uint64_t rules = 0;
    std::uint64_t routes = 0;
    std::uint64_t published = 0;
    bool knows_all_tasks = false;
    friend bool operator==(const Inputs&, const Inputs&) = default;
  };

  [[nodiscard]] Inputs inputs_of(std::uint64_t published_changes) const;
  /// Adds to `touched` the backends in which a task has changed.
  void update_roles(std::int64_t unix_ms, std::set<std::string>& touched, std::vector<std::uint32_t>& news);
  /// Returns true if a request could reach a server of the backend that needs a protection which is ending.
  [[nodiscard]] bool is_exposed(std::string_view backend, const HaproxyState& haproxy) const;
  /// Returns true if the server is known to need no protection other than those that stay.
  [[nodiscard]] bool is_covered(const Server& server) const;

  const Core& core_;
  route::Router& router_;
  RouteAdmission& admission_;
  Inputs seen_;
  bool has_stand_ins_ = false;  // True if a protected task stands in, which ends with a change of the servers' states.
  bool has_versions_ = true;    // False if no task and no demand has a version. Without rules, there is then no work.
  std::set<std::string, std::less<>> switching_;  // In these backends, servers have yet to be opened or closed.
  // This has, for each backend, the value of route::Router::changes() that HAProxy's map has yet to reach.
  std::map<std::string, std::uint64_t, std::less<>> awaited_;
};

}  // namespace shoal::sidecar
