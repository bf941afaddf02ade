#include "app/proxy/cold_start.h"

#include <utility>

#include "app/control/rule_exchanges.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "app/proxy/routes/known_peers.h"
#include "reactor/fs/directory.h"

namespace shoal::app {
namespace {

// A host that is down does not refuse a connection, so a proxy that has found nobody waits only this long for one.
constexpr Duration kColdSearchMax = 1s;
// This is shorter than the limit in routes.lua, which also has to cover the start of the sidecar's process.
constexpr Duration kColdCatchUpMax = 3s;
// A look visits all members and servers, which would be too much for every iteration of the event loop.
constexpr Duration kColdLookInterval = 10ms;
// After this time, the limit in routes.lua has released the requests.
constexpr Duration kColdReleaseMax = 8s;

}  // namespace

void begin_cold_start(const config::Config& config) {
  const std::string mark = proxy::Files(config.proxy.dir).start_mark;
  const bool has_seeds = config.gossip.enabled && !config.gossip.join.empty();
  if (!has_seeds && config.etcd.endpoints.empty() && KnownPeers::load(config).empty()) {
    reactor::remove_file(mark);
    return;
  }
  // On a full disk, the proxy starts without the wait.
  static_cast<void>(update_file(mark, "", kPublicFile));
}

bool is_cold_start_pending(const config::Config& config) {
  return reactor::owner_of(proxy::Files(config.proxy.dir).start_mark).has_value();
}

ColdStart::ColdStart(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip,
                     const sidecar::Core& core)
    : loop_(loop),
      config_(config),
      log_(log),
      gossip_(gossip),
      core_(core),
      session_(loop),
      timer_(loop, [] {}),
      started_at_(loop.now()) {}

void ColdStart::poll(const Progress& progress, const RouteService& routes) {
  if (stage_ == Stage::kDone || loop_.now() < look_at_) return;
  look_at_ = loop_.now() + kColdLookInterval;
  timer_.at(look_at_);
  if (stage_ == Stage::kNew) {
    stage_ = Stage::kWaiting;
    for (const KnownPeers::Peer& peer : KnownPeers::load(config_)) gossip_.seek(peer.name, peer.address);
  }
  if (stage_ == Stage::kWaiting) {
    const std::string_view missing = obstacle(progress, routes);
    // News takes several iterations to pass through the sidecar, so one clear look could fall between two steps.
    const bool is_clear = std::exchange(was_clear_, missing.empty()) && missing.empty();
    if (!is_clear && loop_.now() < started_at_ + kColdCatchUpMax) return;
    if (!missing.empty()) log_.warn("the proxy serves before it has caught up", {{"reason", missing}});
    stage_ = Stage::kReleasing;
    reactor::remove_file(proxy::Files(config_.proxy.dir).start_mark);
  }
  // During a reload, the new process may have found the file, and the command could reach the old process.
  if (!progress.is_reloading && !session_.is_busy()) release();
}

std::string_view ColdStart::obstacle(const Progress& progress, const RouteService& routes) const {
  if (progress.etcd == Etcd::kReading) return "etcd has not been read yet";
  bool has_company = progress.etcd == Etcd::kRead;
  bool has_sidecar = false;
  // With tokens, the node's own list also has the members that have yet to prove themselves.
  const serf::Members& members = gossip_.node().members();
  for (const serf::Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (member.status != serf::Status::kAlive || member.name.view() == gossip_.name()) continue;
    if (!has_heard_from(member)) return "a member of the cluster has not answered yet";
    has_company = true;
    has_sidecar = has_sidecar || member.role() == MemberRole::kSidecar;
  }
  if (!has_sidecar && gossip_.is_searching() && loop_.now() < started_at_ + kColdSearchMax) {
    return "the search for other proxies has not ended yet";
  }
  if (!has_company) return {};
  if (progress.awaits_routes || core_.shares().is_awaited()) return "another member has not sent its routes or rules";
  // The routes cannot become current while the sidecar waits for an etcd that is unreachable.
  const bool may_publish = config_.etcd.endpoints.empty() || progress.etcd == Etcd::kRead;
  const bool awaits_reload = progress.is_reloading || progress.expects_reload;
  if (awaits_reload || (may_publish && !routes.is_current())) return "HAProxy does not have the routes yet";
  return are_servers_current() ? "" : "HAProxy does not have the servers yet";
}

bool ColdStart::has_heard_from(const serf::Member& member) const {
  if (member.role() == MemberRole::kSidecar) return gossip_.members().get(member.name.view()) != nullptr;
  if (!is_other_living(gossip_, member, "task") || wire::tag_value(member.meta(), "state") != "ready") return true;
  // Until the chosen version's tasks have announced themselves, another version would get their requests.
  const std::uint32_t id = core_.registry().find(member.name.view());
  return id != sidecar::Registry::kNone && core_.registry()[id].announcement.exists() &&
         !core_.registry()[id].is_remembered();
}

bool ColdStart::are_servers_current() const {
  const sidecar::HaproxyInstance& haproxy = core_.instance(0);
  for (const sidecar::BackendRule& rule : core_.shares().all()) {
    if (haproxy.shares().find_unsettled(rule.backend.view()) != nullptr) return false;
  }
  return haproxy.has_read() && haproxy.session().can_begin();
}

void ColdStart::release() {
  session_.run(config_.haproxy.sockets[0], {"experimental-mode on", std::string(proxy::kCaughtUpCommand)},
               [this](const CliSession::Replies& replies) {
                 session_.close();
                 if (replies.ok() || loop_.now() >= started_at_ + kColdReleaseMax) stage_ = Stage::kDone;
               });
}

}  // namespace shoal::app
