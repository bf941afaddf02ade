#include "config/closed_addresses.h"

#include <algorithm>

#include "config/private_ranges.h"

namespace shoal::config {
namespace {

/// Returns true if the user advertises a gateway, and that gateway can only be forwarding to a public address. This is
/// so in a container whose network does not use a private range.
bool forwards_to_public_address(const Config& config, const IpAddress& advertised, std::span<const IpAddress> host) {
  const auto is_other_way = [&advertised](const IpAddress& own) {
    const bool is_private = !is_public(own) && !own.is_loopback() && !own.is_link_local();
    return same_host(own, advertised) || (is_private && own.is_v4() == advertised.is_v4());
  };
  return config.gossip.advertise.kind == Advertise::Kind::kAddress && !advertised.is_loopback() &&
         std::none_of(host.begin(), host.end(), is_other_way);
}

}  // namespace

bool is_for_loopback(const Config& config, const Service& service) {
  return config.node.local && service.listen.addr.is_loopback();
}

std::vector<IpAddress> closed_addresses(const Config& config, const Service& service, const IpAddress& advertised,
                                        std::span<const IpAddress> host) {
  const bool is_local = is_for_loopback(config, service);
  // An attached server's addresses are its owner's choice, unless they contradict node.local.
  if (service.names_all_addresses || (config.task.attach && !is_local)) return {};
  const bool is_forwarded = forwards_to_public_address(config, advertised, host);
  std::vector<IpAddress> closed;
  for (const IpAddress& address : host) {
    if (address.is_loopback() || address.is_link_local() || !(is_local || is_public(address))) continue;
    const bool is_wanted = same_host(address, advertised) || same_host(address, service.listen.addr) ||
                           (is_forwarded && address.is_v4() == advertised.is_v4());
    if (!is_wanted && std::find(closed.begin(), closed.end(), address) == closed.end()) closed.push_back(address);
  }
  return closed;
}

}  // namespace shoal::config
