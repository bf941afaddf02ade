#include "app/gossip/gossip_sockets.h"

#include <cerrno>
#include <string>

namespace shoal::app {

GossipSockets::GossipSockets(reactor::Loop& loop, reactor::StreamPool& pool, reactor::UdpSocket::Handler handler)
    : v4_(loop, pool, handler), v6_(loop, pool, handler) {}

Result<Endpoint> GossipSockets::Family::bind(const Endpoint& local, std::uint16_t udp_port) {
  auto bound = udp.bind({local.addr, udp_port != 0 ? udp_port : local.port}, reactor::Families::kOwnOnly);
  if (!bound.ok()) return bound;
  auto listening = tcp.listen(udp_port != 0 ? local : bound.value(), 128, reactor::Families::kOwnOnly);
  if (!listening.ok()) close();
  return listening;
}

void GossipSockets::Family::close() {
  udp.close();
  tcp.close();
}

Result<Endpoint> GossipSockets::bind(const config::Gossip& gossip) {
  constexpr std::uint16_t kTaskPortFirst = 7947;
  constexpr std::uint16_t kTaskPortLast = 7999;
  const config::Bind& wanted = gossip.bind;
  if (wanted.port.has_value() && *wanted.port != 0) {
    auto bound = bind_port(wanted.addr, *wanted.port, gossip.udp_port);
    if (bound.ok()) return bound;
    const AddressText where = to_text(Endpoint{wanted.addr, *wanted.port});
    return Error{bound.error().code, "gossip.bind = \"" + std::string(where.view()) + "\": " + bound.error().message};
  }
  if (!wanted.port.has_value()) {
    for (std::uint16_t port = kTaskPortFirst; port <= kTaskPortLast; ++port) {
      auto bound = bind_port(wanted.addr, port, gossip.udp_port);
      if (bound.ok()) return bound;
      if (bound.error().code != EADDRINUSE) break;
    }
  }
  // The kernel's choice for UDP may be taken for TCP: a few tries.
  Error last;
  for (int attempt = 0; attempt < 8; ++attempt) {
    auto bound = bind_port(wanted.addr, 0, gossip.udp_port);
    if (bound.ok()) return bound;
    last = bound.error();
  }
  return Error{last.code, "gossip.bind: " + last.message};
}

Result<Endpoint> GossipSockets::bind_port(const IpAddress& addr, std::uint16_t port, std::uint16_t udp_port) {
  if (addr.is_v4()) return v4_.bind({addr.unmapped(), port}, udp_port);
  if (!addr.is_unspecified()) return v6_.bind({addr, port}, udp_port);
  return bind_both(port, udp_port);
}

Result<Endpoint> GossipSockets::bind_both(std::uint16_t port, std::uint16_t udp_port) {
  const IpAddress any_v4 = IpAddress::v4(0, 0, 0, 0);
  auto v6 = v6_.bind({*IpAddress::parse("::"), port}, udp_port);
  if (!v6.ok()) {
    // A kernel without IPv6 has it switched off for everybody: v4 is all there is.
    const bool no_v6 = v6.error().code == EAFNOSUPPORT || v6.error().code == EADDRNOTAVAIL;
    return no_v6 ? v4_.bind({any_v4, port}, udp_port) : v6;
  }
  const auto v4 = v4_.bind({any_v4, v6.value().port}, udp_port);
  if (!v4.ok()) {
    v6_.close();
    return v4.error();
  }
  return v6;
}

bool GossipSockets::try_send(const Endpoint& to, Bytes bytes) {
  const bool is_v4 = to.addr.is_v4();
  Family& family = is_v4 ? v4_ : v6_;
  if (!family.udp.is_open()) return false;
  return family.udp.try_send(is_v4 ? Endpoint{to.addr.unmapped(), to.port} : to, bytes);
}

}  // namespace shoal::app
