// EtcdRoutes keeps a sidecar's routes in sync with those in etcd, by running etcd::RouteMirror on the event loop.
#pragma once

#include <vector>

#include "admin/findings.h"
#include "app/etcd/etcd_link.h"
#include "etcd/route_mirror.h"

namespace shoal::app {

class EtcdRoutes {
 public:
  /// `link` must have been started. All references must outlive this object.
  EtcdRoutes(reactor::Loop& loop, const config::Config& config, EtcdLink& link, route::Router& router, Rng rng);

  /// Call this at the end of each event loop iteration.
  void settle();
  /// Returns true while the sidecar should wait for the first read of the routes from etcd. The wait has a timeout only
  /// if gossip is enabled.
  [[nodiscard]] bool is_awaited() const { return !mirror_.is_settled() && loop_.now() < awaited_until_; }
  void find_trouble(std::vector<admin::Finding>& out) const;

 private:
  reactor::Loop& loop_;
  const config::Config& config_;
  const etcd::ShareKeys keys_;
  etcd::RouteMirror mirror_;
  const Instant awaited_until_;
  reactor::Timer timer_;  // This timer only wakes the event loop, so that settle() runs.
};

}  // namespace shoal::app
