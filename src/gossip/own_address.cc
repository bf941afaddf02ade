#include "gossip/own_address.h"

#include <algorithm>

namespace shoal::gossip {
namespace {

Reach reach_of(const IpAddress& bound) {
  if (bound.is_unspecified() && !bound.is_v4()) return {.v4 = true, .v6 = true};
  return {.v4 = bound.is_v4(), .v6 = !bound.is_v4()};
}

bool leads_elsewhere(Reach reach, const IpAddress& addr) {
  return !addr.empty() && !addr.is_unspecified() && !addr.is_link_local() && !addr.is_loopback() && reach.takes(addr);
}

/// Bridges of container engines lead to nobody else's machine.
bool is_bridge(const Interface& one) {
  return one.name.starts_with("docker") || one.name.starts_with("br-") || one.name.starts_with("veth");
}

/// Returns true if the announced address has to suit gossip's socket. A task that is found through etcd needs an
/// address for other machines even if its gossip stays on loopback for lack of a key.
bool follows_gossip(const config::Config& config) {
  const bool is_found_by_etcd = config.role == config::Role::kTask && !config.etcd.endpoints.empty();
  return config.gossip.enabled && !(is_found_by_etcd && config.gossip.is_loopback_by_default);
}

}  // namespace

Reach reach_of(const config::Config& config) {
  const bool is_task = config.role == config::Role::kTask;
  const bool is_bound = config.gossip.enabled && !config.gossip.is_loopback_by_default;
  const Reach gossip = is_bound ? reach_of(config.gossip.bind.addr) : Reach{.v4 = true, .v6 = true};
  if (!is_task) return gossip;
  const Reach service = reach_of(config.task.listen.addr);
  const Reach common{.v4 = gossip.v4 && service.v4, .v6 = gossip.v6 && service.v6};
  return common.v4 || common.v6 ? common : gossip;
}

IpAddress fixed_address(const config::Config& config) {
  if (config.gossip.advertise.kind == config::Advertise::Kind::kAddress) return config.gossip.advertise.addr;
  const IpAddress& service = config.task.listen.addr;
  const bool is_bound = config.role == config::Role::kTask && !service.is_unspecified();
  if (!config.gossip.enabled) return is_bound ? service : IpAddress{};
  if (follows_gossip(config) && !config.gossip.bind.addr.is_unspecified()) return config.gossip.bind.addr;
  return is_bound && !service.is_loopback() && reach_of(config).takes(service) ? service : IpAddress{};
}

std::vector<Endpoint> numeric_peers(const config::Config& config) {
  std::vector<Endpoint> peers;
  if (config.gossip.enabled) {
    for (const config::Seed& seed : config.gossip.join) {
      if (seed.kind == config::Seed::Kind::kAddress) peers.push_back(seed.address);
    }
    return peers;
  }
  for (const config::EtcdEndpoint& endpoint : config.etcd.endpoints) {
    if (const auto addr = IpAddress::parse(endpoint.host)) peers.push_back({*addr, endpoint.port});
  }
  return peers;
}

IpAddress address_of_interface(const config::Advertise& wanted, Reach reach,
                               std::span<const Interface> interfaces) {
  for (const Interface& one : interfaces) {
    const bool match = wanted.kind == config::Advertise::Kind::kNetwork ? wanted.network.contains(one.addr)
                                                                        : one.name == wanted.interface_name;
    if (match && one.up && !one.addr.is_link_local() && reach.takes(one.addr)) return one.addr;
  }
  return {};
}

IpAddress choose_address(Reach reach, const Ways& ways) {
  const auto first = [](std::span<const IpAddress> all, auto&& fits) {
    const auto found = std::find_if(all.begin(), all.end(), fits);
    return found == all.end() ? IpAddress{} : *found;
  };
  const auto usable = [&](const IpAddress& addr) { return leads_elsewhere(reach, addr); };
  const IpAddress loopback =
      first(ways.towards_seeds, [&](const IpAddress& addr) { return addr.is_loopback() && reach.takes(addr); });
  if (const IpAddress addr = first(ways.towards_seeds, usable); !addr.empty()) return addr;
  if (ways.seeds_hide && !loopback.empty()) return loopback;
  if (const IpAddress addr = first(ways.default_routes, usable); !addr.empty()) return addr;
  IpAddress found;
  for (const Interface& one : ways.interfaces) {
    if (!one.up || one.loopback || is_bridge(one) || !usable(one.addr)) continue;
    if (found.empty() || (!found.is_v4() && one.addr.is_v4())) found = one.addr;
  }
  return found.empty() ? loopback : found;
}

bool is_ipv6_only(std::span<const Interface> interfaces) {
  const auto has = [interfaces](Reach family) {
    return std::any_of(interfaces.begin(), interfaces.end(), [family](const Interface& one) {
      return one.up && !is_bridge(one) && leads_elsewhere(family, one.addr);
    });
  };
  return has({.v6 = true}) && !has({.v4 = true});
}

bool listen_on_loopback_alone(std::span<const Endpoint> places, std::span<const Endpoint> listeners) {
  bool any = false;
  for (const Endpoint& place : places) {
    if (!place.addr.is_loopback()) return false;
    for (const Endpoint& listener : listeners) {
      if (listener.port != place.port) continue;
      if (listener.addr.is_unspecified()) return false;
      any = any || same_host(listener.addr, place.addr);
    }
  }
  return any;
}

}  // namespace shoal::gossip
