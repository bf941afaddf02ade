// A HAProxy that `shoal proxy` starts has the saved routes and servers. Other proxies may have changed a protection, a
// maintenance or the chosen version since, so HAProxy makes all requests wait before it routes them:
//
//   1. The parent process creates the file proxy::Files::start_mark, and starts HAProxy.
//   2. routes.lua finds the file, and holds the requests, for 4 s at most.
//   3. ColdStart, in the sidecar, waits until HAProxy has what the cluster knows, or until nobody is left to ask. It
//      then removes the file, so that later reloads do not wait, and releases the requests.
#pragma once

#include <cstdint>
#include <string_view>

#include "app/gossip/gossip_driver.h"
#include "app/proxy/haproxy/cli_session.h"
#include "app/proxy/routes/route_service.h"

namespace shoal::app {

/// Call this before HAProxy's first start. It does nothing for a proxy that knows of no cluster.
void begin_cold_start(const config::Config& config);
/// Returns true if begin_cold_start() has had an effect, and no sidecar has released the requests yet.
[[nodiscard]] bool is_cold_start_pending(const config::Config& config);

class ColdStart {
 public:
  /// kAbsent also stands for an etcd that cannot be reached.
  enum class Etcd : std::uint8_t { kAbsent, kReading, kRead };
  struct Progress {
    Etcd etcd = Etcd::kAbsent;
    bool awaits_routes = false;  // True while routes are being fetched from other proxies.
    bool is_reloading = false;
    // True while haproxy.cfg is being prepared for a reload. It may list the servers as they were before the other
    // proxies' changes arrived.
    bool expects_reload = false;
  };

  /// All arguments must outlive this object.
  ColdStart(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip,
            const sidecar::Core& core);

  /// Call this at the end of each event loop iteration. REQUIRES: gossip has started.
  void poll(const Progress& progress, const RouteService& routes);

 private:
  enum class Stage : std::uint8_t { kNew, kWaiting, kReleasing, kDone };

  /// Returns what the requests still have to wait for, or an empty string.
  [[nodiscard]] std::string_view obstacle(const Progress& progress, const RouteService& routes) const;
  [[nodiscard]] bool has_heard_from(const serf::Member& member) const;
  [[nodiscard]] bool are_servers_current() const;
  void release();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  GossipDriver& gossip_;
  const sidecar::Core& core_;
  CliSession session_;
  reactor::Timer timer_;  // This timer only wakes the event loop, so that poll() runs.
  const Instant started_at_;
  Instant look_at_{};
  Stage stage_ = Stage::kNew;
  bool was_clear_ = false;  // True if the previous look found no obstacle.
};

}  // namespace shoal::app
