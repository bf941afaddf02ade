#include "app/sidecar/etcd_routes.h"

#include "reactor/system.h"

namespace shoal::app {
namespace {

// With gossip enabled, stop waiting for etcd after this long, so that tasks found by gossip still get their routes.
// With a much shorter wait, a slow etcd would make the sidecar publish an incomplete route table.
constexpr Duration kRoutesWaitMax = 10s;

}  // namespace

EtcdRoutes::EtcdRoutes(reactor::Loop& loop, const config::Config& config, EtcdLink& link, route::Router& router,
                       Rng rng)
    : loop_(loop),
      config_(config),
      keys_(config.etcd.prefix),
      mirror_(keys_, link.calls(), router, rng, loop.now()),
      awaited_until_(config.gossip.enabled ? loop.now() + kRoutesWaitMax : kNever),
      timer_(loop, [] {}) {}

void EtcdRoutes::settle() {
  mirror_.update(loop_.now(), reactor::wall_clock_ms());
  timer_.at(earlier(mirror_.next_deadline(), is_awaited() ? awaited_until_ : kNever));
}

void EtcdRoutes::find_trouble(std::vector<admin::Finding>& out) const {
  if (!mirror_.is_denied() || config_.gossip.enabled) return;
  out.push_back({"etcd", "routes cannot be stored in etcd: permission denied",
                 "proxies may disagree, and a new one does not learn the routes without tasks", keys_.permission_fix(),
                 admin::kError});
}

}  // namespace shoal::app
