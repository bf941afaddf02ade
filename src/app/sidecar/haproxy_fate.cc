#include "app/sidecar/haproxy_fate.h"

#include <string>

#include "base/hash.h"
#include "reactor/system.h"

namespace shoal::app {

void HaproxyFate::start(const config::Haproxy& haproxy, const IpAddress& own_address) {
  // Hosts may share a name, and without gossip they may all advertise a loopback address, so the hash has both.
  std::string site = reactor::hostname().append(" ").append(to_text(own_address).view());
  for (const config::RuntimeSocket& socket : haproxy.sockets) site.append(" ").append(socket.text);
  mark_.site = static_cast<std::uint32_t>(hash64(as_bytes(site)));
  mark_.run = static_cast<std::uint32_t>(reactor::entropy_u64()) | 1U;
  if (haproxy.dry_run) mark_.fate = announce::HaproxyMark::Fate::kNone;
}

void HaproxyFate::decide(const sidecar::Core& core) {
  using Fate = announce::HaproxyMark::Fate;
  if (mark_.fate != Fate::kManaged) return;
  // A sidecar that gets no response from HAProxy cannot rule out that it is serving.
  bool serves = !was_missed_;
  for (std::size_t i = 0; i < core.proxies(); ++i) {
    // If only an old process is left, HAProxy is either reloading or finishing its last requests. It is the latter if
    // the sidecar has waited for HAProxy's end.
    serves = serves || (serves_on_ ? core.proxy_up(i) : core.proxy_alive(i));
  }
  mark_.fate = serves && !is_stopped_by_parent_ ? Fate::kOutlives : Fate::kNone;
}

}  // namespace shoal::app
