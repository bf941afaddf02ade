#include "config/ipv6_only.h"

#include <algorithm>
#include <string_view>

namespace shoal::config {
namespace {

/// Returns true if the setting's value contains an explicit IPv4 address, rather than just a port or `localhost`.
bool spells_out_ipv4(const Loaded& loaded, std::string_view key) {
  return std::any_of(loaded.values.begin(), loaded.values.end(), [key](const Given& value) {
    return value.setting->key == key && !value.words.empty() && value.words[0].find('.') != std::string::npos;
  });
}

}  // namespace

void default_to_ipv6(Loaded& loaded, bool has_v4_loopback) {
  Config& config = loaded.config;
  const auto is_remote_v4 = [](const Seed& seed) {
    return seed.kind == Seed::Kind::kAddress && seed.address.addr.is_v4() && !seed.address.addr.is_loopback();
  };
  if (std::any_of(config.gossip.join.begin(), config.gossip.join.end(), is_remote_v4)) return;
  config.is_host_ipv6_only = true;
  const auto widen = [](IpAddress& address) {
    if (address.is_unspecified()) address = *IpAddress::parse("::");
  };
  if (!spells_out_ipv4(loaded, "gossip.bind")) widen(config.gossip.bind.addr);
  if (config.gossip.is_loopback_by_default && !has_v4_loopback) config.gossip.bind.addr = *IpAddress::parse("::1");
  // With task.attach we replace even an explicit 0.0.0.0. shoal does not bind that address, since the attached server
  // has its own socket. So the user's 0.0.0.0 means "the server listens on any address", and is not a choice of IPv4.
  const auto widen_service = [&](Endpoint& listen, bool is_bare) {
    if (listen.port == 0 || is_bare || config.task.attach) widen(listen.addr);
  };
  std::vector<Service>& services = config.task.services;
  widen_service(config.task.listen, !services.empty() && services.front().has_bare_port);
  for (Service& service : services) widen_service(service.listen, service.has_bare_port);
  if (!has_v4_loopback && config.http.bind && config.http.bind->addr.is_v4() && !spells_out_ipv4(loaded, "http.bind")) {
    config.http.bind->addr = *IpAddress::parse("::1");
  }
}

}  // namespace shoal::config
