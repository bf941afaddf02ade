#include "app/common/host_settings.h"

#include <algorithm>
#include <utility>

#include "config/local.h"
#include "config/private_ranges.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// Returns true for a proxy or sidecar that would advertise a public address, and refuses everybody who comes from
/// one. That is a new package on a rented server: only tasks on the same machine can join it.
bool serves_only_this_host(const config::Loaded& loaded) {
  const config::Config& config = loaded.config;
  if (config.role != config::Role::kSidecar || !config.gossip.refuses_public()) return false;
  for (const char* key : {"node.local", "gossip.bind", "gossip.advertise", "gossip.join", "gossip.allow"}) {
    if (loaded.is_given(key)) return false;
  }
  // gossip.advertise prefers the first of these, which is IPv4 if the host has such a route.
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
  if (loaded.errors.empty() && serves_only_this_host(loaded)) {
    sources.is_local = true;
    // Another setting may contradict node.local. The operator did not ask for it, so that is no error.
    if (config::Loaded local = config::load(sources); local.errors.empty()) loaded = std::move(local);
  }
  if (loaded.config.gossip.is_allow_implied) config::allow_own_addresses(loaded.config.gossip, host_addresses());
  return loaded;
}

}  // namespace shoal::app
