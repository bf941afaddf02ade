#include "app/common/host_settings.h"

#include <utility>

#include "app/common/trust_settings.h"
#include "reactor/system.h"

namespace shoal::app {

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
  std::vector<config::Given> implied = defaults_of_packaged_proxy(sources, loaded);
  sources.implied = implied;
  if (!implied.empty()) loaded = config::load(sources);
  const TrustSettings trust(sources, loaded);
  implied.insert(implied.end(), trust.implied().begin(), trust.implied().end());
  sources.implied = implied;
  if (!trust.implied().empty()) loaded = config::load(sources);
  if (loaded.errors.empty() && trust.is_local()) {
    sources.is_local = true;
    // The token's proxy is on loopback, so load again with node.local, which binds gossip there too. If that conflicts
    // with another setting, silently keep the first result, because the operator never asked for node.local.
    if (config::Loaded local = config::load(sources); local.errors.empty()) loaded = std::move(local);
  }
  trust.complete(loaded);
  return loaded;
}

}  // namespace shoal::app
