// Which address the others are told (own_address.h decides), and what becomes of it: a host can lose an address and get
// another one at any time, and a node that goes on to tell the old one is a member that nobody reaches.
#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>

#include "app/gossip/gossip_driver.h"
#include "app/gossip/own_address.h"
#include "reactor/system.h"
#include "reactor/tcp_table.h"

namespace shoal::app {
namespace {

constexpr Duration kAddressWait = 1s;
constexpr Duration kLookInterval = 1s;
/// An address that goes from one interface to another is nowhere for a moment.
constexpr Duration kLookAgain = 300ms;
constexpr std::size_t kTowardsMax = 8;

/// None where the kernel does not tell.
std::vector<reactor::Interface> interfaces_here() {
  auto all = reactor::interfaces();
  return all.ok() ? std::move(all.value()) : std::vector<reactor::Interface>();
}

/// The kernel answers an address of its own by that address.
bool is_of_this_host(const IpAddress& addr) {
  const auto local = reactor::local_address_towards({addr, 0});
  if (local.ok()) return same_host(local.value(), addr);
  const int code = local.error().code;
  // It could not be asked, which says nothing about the address.
  return code == EMFILE || code == ENFILE || code == ENOBUFS || code == ENOMEM;
}

std::vector<Endpoint> listeners_here() {
  std::vector<Endpoint> out;
  reactor::each_tcp_socket("/proc/self/net", [&out](const reactor::TcpSocket& socket) {
    if (socket.listens) out.push_back(socket.local);
    return socket.listens;  // They come first.
  });
  return out;
}

}  // namespace

void GossipDriver::find_address(std::function<void()> ready) {
  address_ready_ = std::move(ready);
  const config::Advertise& wanted = config_.gossip.advertise;
  if (wanted.kind != config::Advertise::Kind::kAuto || !bound_address().empty()) return settle_address({});
  if (!is_on()) return find_way_to_etcd();
  std::vector<Endpoint> seeds;
  for (const config::Seed& seed : config_.gossip.join) {
    if (seed.kind == config::Seed::Kind::kAddress) seeds.push_back(seed.address);
  }
  if (!seeds.empty() || config_.gossip.join.empty()) return settle_address(seeds);
  // The route to a seed that has a name is known when the name is.
  address_timer_.at(loop_.now() + kAddressWait);
  serf::Seeds::Effects effects;
  for (std::size_t i = 0; i < config_.gossip.join.size(); ++i) {
    effects.push_back({serf::SeedEffect::Kind::kResolve, i, {}});
  }
  run_seeds(effects);
}

/// `seeds` are addresses of seeds, as far as they are known.
void GossipDriver::settle_address(std::span<const Endpoint> seeds) {
  if (!address_ready_) return;
  address_timer_.stop();
  const config::Advertise& wanted = config_.gossip.advertise;
  IpAddress addr;
  std::uint16_t port = bound_.port;
  switch (wanted.kind) {
    case config::Advertise::Kind::kAddress:
      addr = wanted.addr;
      port = wanted.port.value_or(port);
      address_from_ = AddressFrom::kSettings;
      break;
    case config::Advertise::Kind::kNetwork:
    case config::Advertise::Kind::kInterface:
      addr = interface_address();
      address_from_ = AddressFrom::kInterface;
      break;
    case config::Advertise::Kind::kAuto:
      addr = bound_address();
      address_from_ = AddressFrom::kSettings;
      break;
  }
  if (addr.empty()) {
    const bool all_here = !seeds.empty() && std::all_of(seeds.begin(), seeds.end(),
                                                        [](const Endpoint& e) { return e.addr.is_loopback(); });
    // An etcd that listens on loopback alone may have other members, with readers on other machines: a task says an
    // address that leads here from there, too. A sidecar without gossip tells nobody; that it is on loopback like its
    // etcd says that backends may be.
    const bool is_told = is_on() || config_.role == config::Role::kSidecar;
    const bool seeds_hide = is_told && all_here && listen_on_loopback_alone(seeds, listeners_here());
    addr = route_address(seeds, seeds_hide);
    address_from_ = all_here ? AddressFrom::kLocalSeed : AddressFrom::kRoute;
    if (addr.is_loopback() && !seeds_hide) address_from_ = AddressFrom::kNothing;
  }
  if (addr.empty()) {
    addr = IpAddress::v4(127, 0, 0, 1);
    address_from_ = AddressFrom::kNothing;
    log_.warn("no address but loopback was found: only this machine can reach this node; set gossip.advertise");
  }
  advertise_ = Endpoint{addr.unmapped(), port};
  if (is_on()) {
    log_.info("gossip address", {{"bind", to_text(bound_)}, {"advertise", to_text(advertise_)}});
  } else {
    log_.info("gossip is off", {{"own_addr", to_text(addr.unmapped())}});
  }
  const std::function<void()> ready = std::exchange(address_ready_, nullptr);
  ready();
}

/// The only one at which the others can reach us. Empty: there are several.
IpAddress GossipDriver::bound_address() const {
  const IpAddress& service = config_.task.listen.addr;
  if (!is_on()) return config_.role != config::Role::kTask || service.is_unspecified() ? IpAddress{} : service;
  if (!config_.gossip.bind.addr.is_unspecified()) return config_.gossip.bind.addr;
  const bool is_bound = config_.role == config::Role::kTask && !service.is_unspecified() && !service.is_loopback();
  return is_bound && reach_of(config_).takes(service) ? service : IpAddress{};
}

IpAddress GossipDriver::interface_address() const {
  return address_of_interface(config_.gossip.advertise, reach_of(config_), interfaces_here());
}

IpAddress GossipDriver::route_address(std::span<const Endpoint> towards, bool seeds_hide) const {
  Ways ways;
  for (const Endpoint& place : towards) {
    if (const auto local = reactor::local_address_towards(place); local.ok()) {
      ways.towards_seeds.push_back(local.value());
    }
  }
  ways.default_routes = reactor::default_route_addresses();
  ways.interfaces = interfaces_here();
  ways.seeds_hide = seeds_hide;
  return choose_address(reach_of(config_), ways);
}

// --- while the program runs ----------------------------------------------------------------------------------------

void GossipDriver::watch_address() {
  // One that was set and never was this host's is that of a NAT: nothing here can say whether it holds.
  const bool is_foreign = address_from_ == AddressFrom::kSettings && !is_of_this_host(advertise_.addr);
  if (!is_foreign) address_timer_.at(loop_.now() + kLookInterval, kLookInterval);
}

void GossipDriver::look_at_address() {
  address_timer_.at(loop_.now() + kLookInterval, kLookInterval);
  if (node_->leaving()) return;
  if (is_of_this_host(advertise_.addr)) {
    address_missed_ = false;
    if (!std::exchange(unreachable_, {}).empty()) {
      log_.info("this host has its gossip address again", {{"advertise", to_text(advertise_)}});
    }
    const IpAddress better = better_address();
    return better.empty() ? void() : move_to(better);
  }
  if (!std::exchange(address_missed_, true)) return address_timer_.at(loop_.now() + kLookAgain);
  const IpAddress other = other_address();
  if (other.empty()) return tell_address_gone();
  move_to(other);
}

/// Instead of one that this host has no longer. Empty: there is none, or the settings leave no choice.
IpAddress GossipDriver::other_address() const {
  if (address_from_ == AddressFrom::kSettings) return {};
  if (address_from_ == AddressFrom::kInterface) return interface_address();
  std::vector<Endpoint> towards = etcd_places_;
  for (const serf::Slot slot : node_->members().slots()) {
    const serf::Member& member = node_->members()[slot];
    const bool leads = member.status == serf::Status::kAlive && member.name != node_->name();
    if (leads && towards.size() < kTowardsMax) towards.push_back(member.endpoint());
  }
  const IpAddress found = route_address(towards, false);
  return found.is_loopback() ? IpAddress{} : found;
}

/// Instead of one that is still good. Empty: none is better.
IpAddress GossipDriver::better_address() const {
  const bool is_task = config_.role == config::Role::kTask;
  if (address_from_ == AddressFrom::kNothing) {
    // It began before its host's network. A task that has found a sidecar all the same is served where it is.
    return is_task && seeds_->contact() ? IpAddress{} : other_address();
  }
  if (address_from_ != AddressFrom::kLocalSeed || !is_task) return {};
  // The sidecar here may be known to others by another of this host's addresses: they have to reach us there too.
  IpAddress better;
  const Reach reach = reach_of(config_);
  for (const serf::Slot slot : node_->members().slots()) {
    const serf::Member& member = node_->members()[slot];
    const bool is_sidecar =
        member.status == serf::Status::kAlive && wire::tag_value(member.meta(), "role") == "sidecar";
    const IpAddress addr = member.endpoint().addr;
    if (!is_sidecar || addr.is_loopback() || !reach.takes(addr) || !is_of_this_host(addr)) continue;
    if (same_host(addr, advertise_.addr)) return {};
    better = addr;
  }
  return better;
}

void GossipDriver::move_to(const IpAddress& addr) {
  advertise_.addr = addr.unmapped();
  if (address_from_ == AddressFrom::kNothing) address_from_ = AddressFrom::kRoute;
  address_missed_ = false;
  unreachable_.clear();
  if (!is_on()) return move_alone();
  drive([&](Instant now) { node_->move(now, advertise_, outbox_); });
}

void GossipDriver::tell_address_gone() {
  if (!unreachable_.empty()) return;
  unreachable_ = "this host no longer has the address " + std::string(to_text(advertise_.addr).view()) +
                 ", by which the others know this node";
  const bool is_set = address_from_ == AddressFrom::kSettings;
  log_.error(
      "this host no longer has its gossip address",
      {{"advertise", to_text(advertise_)},
       {"hint", is_set ? "give the host this address again, or change gossip.bind or gossip.advertise and restart"
                       : "it has no other one that leads to the others; as soon as it has, they are told"}});
}

}  // namespace shoal::app
