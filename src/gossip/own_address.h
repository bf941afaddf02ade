// Which of this host's addresses the others are told (gossip.advertise): those that they can use. A host has many: a
// Fargate task's first interface leads to the metadata endpoint alone, Docker's bridge to containers alone, and one in
// a family that nothing here is bound to leads nowhere.
#pragma once

#include <span>
#include <vector>

#include "base/interface.h"
#include "config/config.h"

namespace shoal::gossip {

/// The families in which the others can come to us.
struct Reach {
  bool v4 = false;
  bool v6 = false;
  [[nodiscard]] bool takes(const IpAddress& addr) const { return addr.is_v4() ? v4 : v6; }
};
/// What gossip is bound to; for a task only what the service socket takes too, since a proxy connects to the same
/// address.
[[nodiscard]] Reach reach_of(const config::Config& config);

/// Returns the address that the settings name, or the only one that a socket is bound to. The result is empty if there
/// is a choice.
[[nodiscard]] IpAddress fixed_address(const config::Config& config);
/// Returns the seeds, or without gossip the etcd endpoints, that are given as addresses.
[[nodiscard]] std::vector<Endpoint> numeric_peers(const config::Config& config);

/// The first address of an interface that is up and fits what was set: its name, or a network. Empty when there is
/// none.
[[nodiscard]] IpAddress address_of_interface(const config::Advertise& wanted, Reach reach,
                                             std::span<const Interface> interfaces);

/// What is known of the ways to the others when `auto` is to be decided.
struct Ways {
  std::vector<IpAddress> towards_seeds;
  std::vector<IpAddress> default_routes;
  std::vector<Interface> interfaces;
  /// All seeds are on this machine, and nobody but this machine reaches them: they listen on loopback alone.
  bool seeds_hide = false;
};

/// For `auto`: the address on the way to a seed, else on a default route, else of an interface that leads to other
/// machines. Loopback only for a cluster that is on loopback, or where there is nothing else: `localhost` as the seed
/// says where the seed is, and not that the proxy is to look for us there. Empty when there is none.
[[nodiscard]] IpAddress choose_address(Reach reach, const Ways& ways);

/// Other machines can come here by IPv6 and not by IPv4. Bridges of container engines and link-local addresses, such as
/// the one that leads to a cloud's metadata endpoint, do not count.
[[nodiscard]] bool is_ipv6_only(std::span<const Interface> interfaces);

/// Whether all of these places are on loopback and have a listener there that takes nothing from elsewhere.
/// `listeners`: where this machine listens.
[[nodiscard]] bool listen_on_loopback_alone(std::span<const Endpoint> places, std::span<const Endpoint> listeners);

}  // namespace shoal::gossip
