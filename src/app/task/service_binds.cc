#include "app/task/service_binds.h"

#include <algorithm>

#include "reactor/process/worker_sockets.h"
#include "reactor/system.h"

namespace shoal::app {

reactor::Binds binds_of(const ServiceSocket& socket, const std::vector<IpAddress>& announced,
                        const std::vector<pid_t>& processes) {
  const Endpoint& bound = socket.bound();
  if (socket.is_passed()) return {{bound.addr}};

  // The server has bound the port itself, perhaps at more addresses than the settings name.
  std::vector<IpAddress> addresses;
  if (!bound.addr.is_unspecified()) addresses.push_back(bound.addr);
  bool is_forwarded = announced.empty();
  for (const IpAddress& address : announced) {
    const bool is_local = address.is_loopback() || reactor::is_own_address(address);
    if (is_local) addresses.push_back(address);
    is_forwarded = is_forwarded || !is_local;
  }
  std::vector<IpAddress> of_worker;
  if (!socket.is_attached()) {
    for (const reactor::ListeningSocket& listener : reactor::WorkerSockets(processes).listeners(0)) {
      if (listener.path.empty() && listener.at.port == bound.port) of_worker.push_back(listener.at.addr);
    }
  }
  // Behind NAT or a port mapping, requests may arrive at any local address. A loopback address in the settings does not
  // rule this out, because it may only be the address that shoal uses for its own checks.
  const bool names_no_interface = bound.addr.is_unspecified() || bound.addr.is_loopback();
  if (is_forwarded && names_no_interface && of_worker.empty()) return {};

  reactor::Binds binds;
  for (const IpAddress& address : addresses) binds.push_back({address});
  const bool is_known = reactor::each_listener_at(bound.port, [&](const reactor::PortListener& listener) {
    const auto is_taken = [&](const IpAddress& address) { return listener.takes(address); };
    if (std::any_of(addresses.begin(), addresses.end(), is_taken) ||
        std::find(of_worker.begin(), of_worker.end(), listener.address) != of_worker.end()) {
      binds.push_back(listener);
    }
  });
  return is_known ? binds : reactor::Binds{};
}

}  // namespace shoal::app
