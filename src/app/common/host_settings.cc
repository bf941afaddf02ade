#include "app/common/host_settings.h"

#include <algorithm>
#include <utility>

#include "app/common/trust_settings.h"
#include "config/local.h"
#include "config/private_ranges.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// Returns true if tasks on other hosts could not join this proxy or sidecar. It would advertise a public address, so
/// those tasks would reach it from their own public addresses, from which it rejects gossip. This is typical of a fresh
/// installation on a rented server.
bool serves_only_this_host(const config::Loaded& loaded) {
  const config::Config& config = loaded.config;
  if (config.role != config::Role::kSidecar || !config.gossip.refuses_public()) return false;
  for (const char* key : {"node.local", "gossip.bind", "gossip.advertise", "gossip.join", "gossip.allow"}) {
    if (loaded.is_given(key)) return false;
  }
  // Predict which address gossip will advertise. It prefers our address on a default route, and IPv4 over IPv6.
  // default_route_addresses() returns the addresses in that order.
  std::vector<IpAddress> addresses = reactor::default_route_addresses();
  if (addresses.empty()) addresses = host_addresses();
  std::erase_if(addresses, [](const IpAddress& address) { return address.is_loopback() || address.is_link_local(); });
  return !addresses.empty() && config::is_public(addresses.front());
}

}  // namespace

std::vector<IpAddress> host_addresses() {
  std::vector<IpAddress> out;
  const auto all = reactor::interfaces();
  if (!all.ok()) return out;
  for (const Interface& one : all.value()) {
    if (one.up) out.push_back(one.addr);
  }
  return out;
}

config::Loaded load_for_host(config::Sources sources) {
  config::Loaded loaded = config::load(sources);
  const TrustSettings trust(loaded);
  sources.implied = trust.implied();
  if (!sources.implied.empty()) loaded = config::load(sources);
  if (loaded.errors.empty() && (trust.is_local() || serves_only_this_host(loaded))) {
    sources.is_local = true;
    // No other host can join anyway, so load again with node.local, which binds gossip to loopback. If that conflicts
    // with another setting, silently keep the first result, because the operator never asked for node.local.
    if (config::Loaded local = config::load(sources); local.errors.empty()) loaded = std::move(local);
  }
  if (loaded.config.gossip.is_allow_implied) config::allow_own_addresses(loaded.config.gossip, host_addresses());
  trust.complete(loaded);
  return loaded;
}

}  // namespace shoal::app
