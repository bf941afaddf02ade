#include "app/haproxy/refusing_servers.h"

#include <cstdint>

#include "reactor/loop.h"
#include "reactor/net/connect_probe.h"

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

}  // namespace shoal::app
