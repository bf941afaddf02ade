#include "app/haproxy/refusing_servers.h"

#include <cstdint>

#include "reactor/loop.h"
#include "reactor/net/connect_probe.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// A host that is up refuses within one round trip. A host that is down delays the proxy's start by this time.
constexpr Duration kRefusalWithin = 200ms;

}  // namespace

void remove_refusing_servers(std::vector<haproxy::FileServer>& servers) {
  reactor::Loop loop;
  const Instant deadline = loop.now() + kRefusalWithin;
  reactor::ConnectProbes probes(loop, [&](std::uint64_t index, const Endpoint&, reactor::ProbeResult result) {
    if (result == reactor::ProbeResult::kRefused) servers[index].address = {};
    loop.stop();
  });
  std::size_t next = 0;
  while (loop.now() < deadline) {
    while (next < servers.size() && (servers[next].is_disabled || probes.start(next, servers[next].address, deadline)))
      ++next;
    if (probes.in_use() == 0) break;
    loop.run();
  }
  std::erase_if(servers, [](const haproxy::FileServer& server) { return server.address.port == 0; });
}

bool is_proxys_own_listener(const config::Proxy& settings, const Endpoint& server) {
  const auto takes = [&server](const std::optional<Endpoint>& listener) {
    if (!listener || listener->port != server.port) return false;
    if (!listener->addr.empty() && !listener->addr.is_unspecified()) return same_host(listener->addr, server.addr);
    return server.addr.is_loopback() || reactor::is_own_address(server.addr);
  };
  return settings.is_on && (takes(settings.http) || takes(settings.https));
}

}  // namespace shoal::app
