#include "app/gossip/gossip_address.h"

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "config/private_ranges.h"
#include "gossip/own_address.h"
#include "reactor/net/tcp_table.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// When choosing our address anew, we look up routes to at most this many members, because each costs system calls.
constexpr std::size_t kTowardsMax = 8;

/// Returns the host's network interfaces, or an empty list on error.
std::vector<Interface> interfaces_here() {
  auto all = reactor::interfaces();
  return all.ok() ? std::move(all.value()) : std::vector<Interface>();
}

bool has_several_addresses() {
  const std::vector<Interface> all = interfaces_here();
  return std::count_if(all.begin(), all.end(), [](const Interface& one) {
           return one.up && !one.addr.is_loopback() && !one.addr.is_link_local();
         }) > 1;
}

/// Tests whether an address belongs to this host. It tries a route lookup first, because listing the interfaces is much
/// more expensive. The interfaces are listed at most once.
class HostAddresses {
 public:
  bool contains(const IpAddress& addr) {
    const auto source = reactor::local_address_towards({addr, 0});
    if (!source.ok()) {
      // If we merely ran out of resources, assume that the host still has the address.
      const int code = source.error().code;
      return code == EMFILE || code == ENFILE || code == ENOBUFS || code == ENOMEM;
    }
    // The route to a local address has that same address as its source. Secondary IPv4 addresses are the exception:
    // their source is the primary address, so they must be looked up in the interface list.
    if (same_host(source.value(), addr)) return true;
    if (!addr.is_v4()) return false;
    if (!interfaces_) interfaces_ = interfaces_here();
    return std::any_of(interfaces_->begin(), interfaces_->end(),
                       [&addr](const Interface& one) { return one.up && same_host(one.addr, addr); });
  }

 private:
  std::optional<std::vector<Interface>> interfaces_;
};

std::vector<Endpoint> listeners_here() {
  std::vector<Endpoint> out;
  reactor::each_tcp_socket("/proc/self/net", [&out](const reactor::TcpSocket& socket) {
    if (socket.listens) out.push_back(socket.local);
    return socket.listens;  // The kernel lists listening sockets first, so stop at any other socket.
  });
  return out;
}

/// Returns `targets`, extended with the addresses of a few live members.
std::vector<Endpoint> route_targets(std::vector<Endpoint> targets, const serf::Node& node) {
  for (const serf::Slot slot : node.members().slots()) {
    const serf::Member& member = node.members()[slot];
    const bool is_peer = member.status == serf::Status::kAlive && member.name != node.name();
    if (is_peer && targets.size() < kTowardsMax) targets.push_back(member.endpoint());
  }
  return targets;
}

}  // namespace

GossipAddress::GossipAddress(reactor::Loop& loop, const config::Config& config, Log& log,
                             std::function<void()> check_due)
    : loop_(loop),
      config_(config),
      log_(log),
      resolve_timer_(loop, [this] { choose({}); }),
      check_timer_(loop, std::move(check_due)) {}

Result<void> GossipAddress::check_interface() const {
  const config::Advertise& told = config_.gossip.advertise;
  const bool by_interface =
      told.kind == config::Advertise::Kind::kNetwork || told.kind == config::Advertise::Kind::kInterface;
  if (by_interface && interface_address().empty()) {
    return Error{
        0,
        "gossip.advertise: no interface that is up has a matching address in the address family of gossip.bind (and "
        "task.listen); use one of this host's addresses, networks or interfaces, or leave it unset"};
  }
  return {};
}

bool GossipAddress::find(const Endpoint& bound, std::function<void()> ready) {
  bound_ = bound;
  ready_ = std::move(ready);
  std::vector<Endpoint> peers;
  bool has_peers = false;
  if (config_.gossip.advertise.kind == config::Advertise::Kind::kAuto && gossip::fixed_address(config_).empty()) {
    has_peers = !config_.gossip.enabled || !config_.gossip.join.empty();
    peers = gossip::numeric_peers(config_);
  }
  if (has_peers && peers.empty()) {
    resolve_timer_.at(loop_.now() + (has_several_addresses() ? kResolveTimeoutWithChoice : kResolveTimeout));
    return false;
  }
  on_resolved(peers);
  return true;
}

void GossipAddress::on_resolved(std::span<const Endpoint> peers) {
  if (!config_.gossip.enabled) etcd_endpoints_.insert(etcd_endpoints_.end(), peers.begin(), peers.end());
  if (ready_) choose(peers);
}

void GossipAddress::choose(std::span<const Endpoint> peers) {
  using Kind = config::Advertise::Kind;
  resolve_timer_.stop();
  const config::Advertise& wanted = config_.gossip.advertise;
  const bool by_interface = wanted.kind == Kind::kNetwork || wanted.kind == Kind::kInterface;
  IpAddress addr = by_interface ? interface_address() : gossip::fixed_address(config_);
  Tracker::Source source = by_interface ? Tracker::Source::kInterface : Tracker::Source::kSettings;
  if (addr.empty()) {
    // If the peers (gossip.join or etcd) listen only on loopback, this node normally advertises loopback too. A task
    // that uses etcd is the exception. Other machines may read its key, even from a local etcd, so the task needs an
    // external address.
    //
    // A sidecar that uses only etcd needs no such exception, because it never publishes its address.
    // Staying on loopback also makes the sidecar accept servers with loopback addresses, as a one-machine setup needs.
    const bool may_stay_local = config_.etcd.endpoints.empty() || config_.role == config::Role::kSidecar;
    const bool seeds_hide = may_stay_local && !peers.empty() && peers.front().addr.is_loopback() && hide(peers);
    addr = route_address(peers, seeds_hide);
    source = Tracker::source_of(addr, peers, seeds_hide);
  }
  if (addr.empty()) {
    addr = IpAddress::v4(127, 0, 0, 1);
    if (!gossip::reach_of(config_).v6 && gossip::is_ipv6_only(interfaces_here())) {
      log_.warn(
          "no address but loopback was found: this host has IPv6 alone, and shoal listens for IPv4; write [::] as the "
          "address in task.listen and gossip.bind, and name the seeds by IPv6");
    } else {
      log_.warn("no address but loopback was found: only this machine can reach this node; set gossip.advertise");
    }
  }
  const std::uint16_t port = wanted.kind == Kind::kAddress ? wanted.port.value_or(bound_.port) : bound_.port;
  tracker_ = Tracker({addr, port}, source, config_.role == config::Role::kTask);
  if (config_.gossip.enabled) {
    log_.info("gossip address", {{"bind", to_text(bound_)}, {"advertise", to_text(advertised())}});
  } else {
    log_.info("gossip is off", {{"own_addr", to_text(advertised().addr)}});
  }
  std::exchange(ready_, nullptr)();
}

/// Returns true if the peers, which are on this host, listen only on loopback. Without a key that is their default, so
/// a task that starts first expects it, rather than open its ports on a public address.
bool GossipAddress::hide(std::span<const Endpoint> peers) const {
  const std::vector<Endpoint> listeners = listeners_here();
  const auto is_peer = [peers](const Endpoint& one) { return one.port == peers.front().port; };
  if (std::any_of(listeners.begin(), listeners.end(), is_peer))
    return gossip::listen_on_loopback_alone(peers, listeners);
  return config_.role == config::Role::kTask && !config_.gossip.has_key() &&
         config::is_public(route_address(peers, false));
}

IpAddress GossipAddress::host_address() const {
  const IpAddress routed = config_.gossip.is_loopback_by_default ? route_address({}, false) : IpAddress();
  return routed.empty() || config::is_public(routed) ? advertised().addr : routed;
}

IpAddress GossipAddress::interface_address() const {
  return gossip::address_of_interface(config_.gossip.advertise, gossip::reach_of(config_), interfaces_here());
}

IpAddress GossipAddress::route_address(std::span<const Endpoint> towards, bool seeds_hide) const {
  gossip::Ways ways;
  for (const Endpoint& place : towards) {
    if (const auto local = reactor::local_address_towards(place); local.ok()) {
      ways.towards_seeds.push_back(local.value());
    }
  }
  ways.default_routes = reactor::default_route_addresses();
  ways.interfaces = interfaces_here();
  ways.seeds_hide = seeds_hide;
  return gossip::choose_address(gossip::reach_of(config_), ways);
}

void GossipAddress::start() {
  tracker_.start(loop_.now(), HostAddresses().contains(advertised().addr));
  arm();
}

void GossipAddress::on_contact() {
  tracker_.on_contact(loop_.now());
  arm();
}

bool GossipAddress::check(const serf::Node& node, bool has_sidecar) {
  const Endpoint before = advertised();
  const Tracker::Check seen{HostAddresses().contains(before.addr), has_sidecar};
  const Tracker::Changes changes = tracker_.on_check(loop_.now(), seen, candidates(tracker_.lookup(seen), node));
  arm();
  if (changes.regained) log_.info("this host has its gossip address again", {{"advertise", to_text(before)}});
  if (changes.lost) report_loss();
  if (!tracker_.is_lost()) unreachable_.clear();
  return changes.moved;
}

std::vector<IpAddress> GossipAddress::candidates(Tracker::Lookup lookup, const serf::Node& node) const {
  if (lookup == Tracker::Lookup::kNone) return {};
  if (lookup == Tracker::Lookup::kInterface) return {interface_address()};
  if (lookup == Tracker::Lookup::kRoute) return {route_address(route_targets(etcd_endpoints_, node), false)};
  std::vector<IpAddress> found;
  for (const serf::Slot slot : node.members().slots()) {
    const serf::Member& member = node.members()[slot];
    if (member.status != serf::Status::kAlive || member.role() != MemberRole::kSidecar) continue;
    const IpAddress addr = member.endpoint().addr;
    if (same_host(addr, advertised().addr)) return {addr};  // This common case needs no system call.
    if (gossip::reach_of(config_).takes(addr)) found.push_back(addr);
  }
  HostAddresses host;
  std::erase_if(found, [&host](const IpAddress& addr) { return !host.contains(addr); });
  return found;
}

void GossipAddress::report_loss() {
  unreachable_ = "this host no longer has the address " + std::string(to_text(advertised().addr).view()) +
                 ", which this node advertises";
  const bool is_set = tracker_.source() == Tracker::Source::kSettings;
  log_.error(
      "this host no longer has its gossip address",
      {{"advertise", to_text(advertised())},
       {"hint", is_set ? "restore the address, or change gossip.bind or gossip.advertise and restart"
                       : "no other address has a route to the cluster; the next one that does will be advertised"}});
}

}  // namespace shoal::app
